// Drains a node in the fork, or loses it.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "bus/kit/requests.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/common/kinds/pods/eviction.h"
#include "services/common/kinds/storage/moves.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/claim_standbys.h"
#include "services/history/inquiry/data_loss.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/only_copies.h"
#include "services/history/inquiry/standby_copies.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

using ClaimStandbys = std::vector<inquiry::ClaimStandby>;

constexpr const char* kControlPlaneRole = "node-role.kubernetes.io/control-plane";
// After that many refusals, the fork runs to rest for a last attempt.
constexpr int kEvictionAttempts = 12;

ObjectKey key_of_node(const std::string& name) {
  return {&schema::builtin_kind("", "nodes"), "", name};
}

// Turns a missing permission into a refusal.
Status refuse_or_fail(Trial& trial, const ObjectKey& key, const Error& error) {
  if (error.code != Code::kForbidden && error.code != Code::kInvalid) return error;
  trial.refuse(key, error.message);
  return {};
}

// Cordons the node as the asker, and returns its Pods.
Result<std::vector<Object>> cordon(Trial& trial, const std::string& node, const std::string& labels,
                                   bool dry_run) {
  wire::RequestT request =
      kit::merge_patch_request(key_of_node(node), R"({"spec":{"unschedulable":true}})", {});
  request.dry_run = dry_run;
  if (auto answer = trial.user().call(std::move(request)); !answer) return answer.error();
  return inquiry::read_objects(trial.user(), {&schema::builtin_kind("", "pods"), "", {}}, labels,
                               "spec.nodeName=" + node, Revision());
}

Status request_eviction(Trial& trial, const Object& pod, bool dry_run) {
  auto request = pods::eviction_of(pod, -1);
  if (!request) return request.error();
  request->dry_run = dry_run;
  auto answer = trial.user().call(*std::move(request));
  if (answer) return {};
  Code code = answer.error().code;
  return code == Code::kNotFound || code == Code::kConflict ? Status() : answer.error();
}

// Returns the store's last refusal. A failure of the fork sets Trial::status.
Status evict_patiently(Trial& trial, const Object& pod) {
  for (int attempt = 0;; ++attempt) {
    Status evicted = request_eviction(trial, pod, false);
    if (evicted || evicted.error().code != Code::kTooManyRequests || attempt > kEvictionAttempts)
      return evicted;
    Status ran = attempt < kEvictionAttempts ? trial.fork.run_for(pods::kEvictionRetry)
                                             : trial.fork.run_to_rest();
    if (ran) continue;
    trial.status = ran;
    return evicted;
  }
}

void note_blocked(Trial& trial, const std::string& node, const Object& pod, std::string_view why) {
  ObjectKey workload = trial.workload_of(pod);
  if (!trial.sight().reads(workload)) workload = pod.key();
  auto is_same = [name = object_name(workload)](const Note& note) {
    const plan::ObjectName& other = note.consequence.object;
    return other.kind == name.kind && other.ns == name.ns && other.name == name.name;
  };
  if (std::ranges::any_of(trial.notes, is_same)) return;
  trial
      .note("DrainBlocked", Level::kProblem, workload,
            fmt::format("The drain of node/{} {} stop at {}{}: {}.", printable(node), kWould,
                        workload == pod.key() ? "" : "a Pod of ", trial.name(workload), why))
      .depends_on_placement = true;
}

std::string why_refused(Trial& trial, const Object& pod, const Error& error) {
  const schema::KindInfo& budgets = schema::builtin_kind("policy", "poddisruptionbudgets");
  if (!trial.sight().lists(budgets, std::string(pod.ns()))) return "its eviction is refused";
  std::string text = printable(error.causes.empty() ? error.message : error.causes[0].message);
  if (text.ends_with('.')) text.pop_back();
  if (text.starts_with('T')) text[0] = 't';
  return text;
}

// Like `kubus drain`, it evicts one Pod after the other, and gets no further than a refusal.
Status evict_all(Trial& trial, const std::string& node, const std::vector<Object>& victims) {
  size_t evicted = 0;
  bool stopped = false;
  for (const Object& pod : victims) {
    Status done = stopped ? request_eviction(trial, pod, true) : evict_patiently(trial, pod);
    if (!trial.status) return trial.status;
    if (!done && done.error().code == Code::kForbidden)
      return refuse_or_fail(trial, pod.key(), done.error());
    if (!done) note_blocked(trial, node, pod, why_refused(trial, pod, done.error()));
    stopped = stopped || !done;
    evicted += stopped ? 0 : 1;
  }
  if (Status rested = trial.fork.run_to_rest(); !rested) return rested;
  for (const Object& pod : std::span(victims).first(evicted)) {
    auto span = trial.record.spans.find({pod.key(), std::string(pod.uid())});
    if (span == trial.record.spans.end() || !span->second.deleted)
      note_blocked(trial, node, pod, "the Pod doesn't finish terminating");
  }
  return {};
}

// Like `kubus drain --volumes`. Returns whether all claims have moved.
Result<bool> rehearse_moves(Trial& trial, const plan::Question& question) {
  const schema::KindInfo& claims = schema::builtin_kind("", "persistentvolumeclaims");
  std::set<ObjectKey> moved;
  for (const plan::ClaimMove& one : question.drain.moves) {
    ObjectKey key{&claims, one.ns, one.claim};
    if (moved.contains(key)) continue;
    boost::json::object body = moves::new_move(one.claim, one.to);
    make_object(body, "spec")["force"] = question.drain.force;
    make_object(body, "spec")["deleteEmptyDirData"] = question.drain.delete_emptydir_data;
    auto request = kit::create_request(moves::kind(), one.ns, body, {});
    auto answer = request ? trial.user().call(*std::move(request)) : request.error();
    if (!answer) return answer.error();
    auto object = inquiry::object_in(*answer, moves::kind(), answer->outcome().object());
    for (int i = 0; object && !moves::Move(*object).has_ended() && i < kEvictionAttempts; ++i) {
      if (Status ran = trial.fork.run_for(pods::kEvictionRetry); !ran) return ran.error();
      object = inquiry::read_object(trial.fork.admin(), object->key());
    }
    if (!object) return object.error();
    moves::Move move(*object);
    if (move.phase != moves::kSucceeded) {
      trial.note("DrainBlocked", Level::kProblem, key,
                 fmt::format("The drain {} stop at the move of {}: {}.", kWould, trial.name(key),
                             printable(move.message)));
      return false;
    }
    for (const moves::Volume& volume : move.volumes) {
      key.name = volume.claim;
      moved.insert(key);
      std::string text = fmt::format("{} {} move to {}.", trial.name(key), kWould, move.target);
      trial.note("VolumeMoved", Level::kInfo, key, text).consequence.reason = move.target;
    }
  }
  return true;
}

// Returns whether the control plane works without the node.
bool note_control_plane(Trial& trial, const std::string& node) {
  std::vector<Object> members =
      trial.list(schema::builtin_kind("", "nodes"), "", kControlPlaneRole);
  if (std::ranges::count(members, node, &Object::name) == 0) return true;
  auto left = static_cast<size_t>(std::ranges::count_if(members, [&](const Object& member) {
    return member.name() != node &&
           diagnosis::condition_in(member.as<core::v1::Node>()->status(), "Ready", "True");
  }));
  if (2 * left > members.size()) return true;
  ObjectKey key = key_of_node(node);
  std::string role = members.size() == 1 ? "carries the only store"
                                         : "is needed for the majority of the control plane";
  if (!trial.sight().lists(*key.kind, "")) role = "carries a store";
  trial.note("ControlPlaneLost", Level::kProblem, key,
             fmt::format("{} {}. Without it, the cluster {} accept no changes and replace no Pods.",
                         trial.name(key), role, kWould));
  trial.not_rehearsed.push_back(
      {"ControlPlane",
       {},
       "the loss of the control plane. The other consequences assume that it still works."});
  return false;
}

// For a claim on the lost node whose standby has a copy.
void note_failover(Trial& trial, const inquiry::OnlyCopy& copy, const standbys::Standby& standby,
                   bool has_control_plane) {
  const std::string claim = trial.name(copy.claim) + " is on " + standby.source;
  if (has_control_plane && inquiry::fails_over_by_itself(standby)) {
    trial.note(
        "FailsOver", Level::kWarning, copy.claim,
        fmt::format("{0}. It {1} fail over to {2} by itself within about 30 seconds, and lose "
                    "up to {3} seconds of writes. If {4} is only cut off from {2} and from "
                    "the control plane, its Pods there stop answering.",
                    claim, kWould, standby.target, standbys::kLeaseSeconds, standby.source));
    return;
  }
  std::string text = claim + ". " + copy.standby;
  const standbys::AutomaticState& automatic = standby.state.automatic;
  if (!has_control_plane) {
    text +=
        ". No failover runs without the control plane, so first recover that, or restore it "
        "from a backup. Then ";
  } else if (automatic.state != standbys::Automatic::kOff) {
    text += fmt::format(". Its automatic failover is {}, but wouldn't happen now ({}); ",
                        name_of(automatic.state), printable(automatic.message));
  } else {
    text += "; ";
  }
  trial.note("FailoverNeeded", Level::kWarning, copy.claim,
             text + inquiry::failover_advice(standby.source) + ".");
}

Status note_claims_on(Trial& trial, const std::string& node, const ClaimStandbys& pairs,
                      bool has_control_plane) {
  auto copies = inquiry::only_copies_on(trial.user(), node);
  if (!copies && copies.error().code != Code::kForbidden) return copies.error();
  if (!copies) {
    trial.note("OnlyCopyLost", Level::kInfo, key_of_node(node),
               fmt::format("You may not read which claims have their only copy on {}.", node));
    return {};
  }
  for (const inquiry::OnlyCopy& copy : *copies) {
    const auto* standby = inquiry::find_standby_copy(pairs, copy.claim);
    if (!copy.standby.empty() && standby != nullptr) {
      note_failover(trial, copy, *standby, has_control_plane);
      continue;
    }
    trial.note("OnlyCopyLost", Level::kWarning, copy.claim,
               fmt::format("{} has its only copy on {}. {}.", trial.name(copy.claim), node,
                           copy.sentence));
  }
  return {};
}

void note_standbys_on(Trial& trial, const std::string& node, bool has_control_plane) {
  for (const Object& object : trial.list(standbys::kind(), "")) {
    const standbys::Standby standby(object);
    if (standby.target != node || !standby.state.has_copy()) continue;
    const auto loss =
        inquiry::loss_of_standby(object, trial.last_known(key_of_node(standby.source)));
    if (loss.destroys()) {
      trial.note("OnlyCopyLost", Level::kWarning, object.key(), loss.text() + ".");
      continue;
    }
    if (!has_control_plane && standby.state.automatic.state == standbys::Automatic::kArmed) {
      trial.note("LeaseEnds", Level::kProblem, object.key(),
                 fmt::format("{}: {} {} reach neither its standby nor a majority of the control "
                             "plane. So the Pods of these claims {} stop answering within {} "
                             "seconds, until root overrules that.",
                             trial.name(object.key()), standby.source, kWould, kWould,
                             standbys::kLeaseSeconds));
    }
    trial.note(
        "StandbyLost", Level::kInfo, object.key(),
        fmt::format(
            "{} {} lose its copy, which is {}. `kubus node failover {}` needs a new standby then.",
            trial.name(object.key()), kWould,
            inquiry::age_of_copy(standby.state, trial.user().now_ns()), standby.source));
  }
}

// The fork has no leases. So this creates the moves of the controller of standbys, at the time when
// the leases would have ended. A move that fails leaves the Pods on the lost node, as it would.
Status rehearse_failovers(Trial& trial, const std::string& node, ClaimStandbys pairs) {
  std::erase_if(pairs, [&](const inquiry::ClaimStandby& one) {
    return one.source != node || one.volumes.empty() || !inquiry::fails_over_by_itself(one);
  });
  if (pairs.empty()) return {};
  if (Status ran = trial.fork.run_for(std::chrono::seconds(standbys::kLeaseSeconds)); !ran)
    return ran;
  for (const inquiry::ClaimStandby& one : pairs) {
    auto request = kit::create_request(moves::kind(), one.key.ns,
                                       moves::new_failover(one.volumes.front().claim, {node}), {});
    auto answer = request ? trial.fork.admin().call(*std::move(request)) : request.error();
    if (!answer) return answer.error();
  }
  return {};
}

}  // namespace

bool carries_store(const Object& node) {
  return node.label(kControlPlaneRole).has_value();
}

Status drain_node(Trial& trial, const plan::Question& question) {
  using Action = pods::DrainDecision::Action;
  trial.empties_node = true;
  auto all = cordon(trial, question.node, question.drain.pod_selector, false);
  if (!all) return refuse_or_fail(trial, key_of_node(question.node), all.error());
  pods::DrainRules rules{question.drain.ignore_daemonsets, question.drain.force,
                         question.drain.delete_emptydir_data};
  std::vector<Object> victims;
  for (const Object& pod : *all) {
    auto [action, why] = pods::decide_drain(pod, rules);
    if (action == Action::kEvict) victims.push_back(pod);
    if (action == Action::kRefuse) trial.refuse(pod.key(), fmt::format("the Pod {}", why));
  }
  if (!trial.refusals.empty()) return {};
  auto moved = rehearse_moves(trial, question);
  if (!moved) return refuse_or_fail(trial, key_of_node(question.node), moved.error());
  return *moved ? evict_all(trial, question.node, victims) : trial.fork.run_to_rest();
}

Status lose_node(Trial& trial, const std::string& node) {
  trial.empties_node = true;
  trial.lost_node = node;
  auto all = cordon(trial, node, "", true);
  if (!all) return refuse_or_fail(trial, key_of_node(node), all.error());
  for (const Object& pod : *all) {
    Status permitted = request_eviction(trial, pod, true);
    if (!permitted && permitted.error().code == Code::kForbidden)
      return refuse_or_fail(trial, pod.key(), permitted.error());
  }
  const bool has_control_plane = note_control_plane(trial, node);
  const std::vector<Object> objects = trial.list(standbys::kind(), "");
  const ClaimStandbys pairs(objects.begin(), objects.end());
  note_standbys_on(trial, node, has_control_plane);
  if (Status noted = note_claims_on(trial, node, pairs, has_control_plane); !noted) return noted;
  std::vector<Object> slices =
      trial.list(schema::builtin_kind("discovery.k8s.io", "endpointslices"), "");
  trial.record.lose(node, slices, trial.fork.admin().now_ns());
  if (Status lost = trial.fork.lose(node); !lost) return lost;
  if (has_control_plane) {
    if (Status moved = rehearse_failovers(trial, node, pairs); !moved) return moved;
  }
  return trial.fork.run_to_rest();
}

}  // namespace kubus::rehearsal
