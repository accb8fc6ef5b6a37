#include "cli/failover/failing_over.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "cli/command/prompt.h"
#include "cli/drain/moving.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/inquiry/claim_standbys.h"
#include "services/history/inquiry/only_copies.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::cli {
namespace {

bool node_answers(Session& session, const std::string& name) {
  const auto node = session.get({&schema::builtin_kind("", "nodes"), "", name});
  return node && !is_node_down(*node);
}

bool uses_volumes(const Object& pod, std::string_view ns, const std::vector<moves::Volume>& all) {
  return pod.ns() == ns && !pods::is_finished(pod) &&
         std::ranges::any_of(storage::claims_of(pod), [&](const storage::PodClaim& used) {
           return std::ranges::count(all, used.name, &moves::Volume::claim) > 0;
         });
}

// Returns the names of the claims' reverts that a copy from that time may lack. No round is taken
// between the snapshot that a revert sets aside and its end.
std::vector<std::string> reverts_after(Session& session, const ClaimStandby& copy, int64_t time) {
  std::vector<std::string> out;
  const auto all = session.list_all(snapshots::revert_kind(), copy.key.ns, "", "");
  if (!all) return out;
  for (const Object& object : all->items) {
    const snapshots::Revert revert(object);
    auto is_copied = [&](const snapshots::Volume& one) { return copy.has_claim(one.claim); };
    if (revert.phase == snapshots::RevertPhase::kFailed || revert.node != copy.source ||
        std::ranges::none_of(revert.volumes, is_copied))
      continue;
    int64_t reverted_at = object.meta().creation_timestamp().value_or(0);
    if (const auto aside = session.get({&snapshots::kind(), copy.key.ns, revert.set_aside}))
      reverted_at = std::max(reverted_at, snapshots::Snapshot(*aside).time);
    const bool was_lacking = revert.message.find(standbys::kLacksRevert) != std::string::npos;
    if (!revert.has_ended() || time < reverted_at || (was_lacking && time == reverted_at))
      out.emplace_back(object.name());
  }
  return out;
}

class NodeFailover {
 public:
  NodeFailover(Session& session, const std::string& node, const OptionValues& options)
      : session_(session), node_(node), options_(options) {}

  Status run(std::optional<bus::Duration> timeout) {
    if (Status s = read_copies(); !s) return s;
    if (Status s = announce_other_claims(); !s) return s;
    if (Status s = adopt_moves(); !s) return s;
    if (copies_.empty() && moves_.empty()) return nothing_to_do();
    auto all = session_.list_all(schema::builtin_kind("", "pods"), "", "", "");
    if (!all) return all.error();
    pods_ = std::move(all->items);
    if (Status s = start_moves(); !s) return s;
    return follow(Deadline(session_, timeout));
  }

 private:
  static constexpr std::chrono::milliseconds kPoll{200};

  // The cluster notices a dead machine within seconds. Only then does it record the copy's time.
  Status read_copies() {
    const Deadline patience(session_, std::chrono::seconds(10));
    auto is_current = [](const auto& one) { return one.state.phase == standbys::Phase::kCurrent; };
    auto is_ahead = [](const auto& one) { return one.state.phase == standbys::Phase::kAhead; };
    do {
      auto all = read_claim_standbys(session_);
      if (!all) return all.error();
      copies_ = *std::move(all);
      std::erase_if(copies_, [&](auto& c) { return c.source != node_ || !c.state.has_copy(); });
      if (copies_.empty() || options_.flag("force")) return {};
      if (!node_answers(session_, node_) && std::ranges::none_of(copies_, is_current)) return {};
      // The other claims of a working node have nothing to gain.
      is_outdated_ = std::ranges::any_of(copies_, is_ahead);
      if (!is_outdated_) continue;
      std::erase_if(copies_, std::not_fn(is_ahead));
      return {};
    } while (pause(session_, kPoll, patience));
    if (session_.interrupted()) return Error(Code::kTimeout, "interrupted");
    if (!node_answers(session_, node_)) return {};
    const auto node = session_.get({&schema::builtin_kind("", "nodes"), "", node_});
    if (node && inquiry::pool_failure_of(*node)) {
      return Error(
          Code::kConflict,
          fmt::format("node {} is ready, but can't use its pool; if you can't repair it, {}", node_,
                      inquiry::failover_advice(node_, true)));
    }
    return Error(Code::kConflict,
                 fmt::format("node {0} is ready, so `kubus node switchover {0}` switches without "
                             "a loss; --force fails over anyway",
                             node_));
  }

  Status announce_other_claims() {
    if (is_outdated_) return {};
    auto others = only_copies_on(session_, node_);
    if (!others) return others.error();
    std::erase_if(*others, [&](auto& o) { return find_standby_copy(copies_, o.claim) != nullptr; });
    if (others->empty()) return {};
    for (const OnlyCopy& one : *others)
      fmt::print("pvc/{} in {} has no copy. {}.\n", one.claim.name, one.claim.ns, one.sentence);
    fmt::print(
        "Claims without a copy wait for {0}. If it is gone for good, run on the control plane:\n"
        "  kubus node remove {0} --lost\n  kubus restore --lost {0}\n\n",
        node_);
    return {};
  }

  // Takes the failovers that are under way. If no copy is left, also takes those that have brought
  // a volume to where it is.
  Status adopt_moves() {
    const auto all = session_.list_all(moves::kind(), "", "", "");
    if (!all) return all.error().code == Code::kNotFound ? Status() : Status(all.error());
    const bool is_done = copies_.empty();
    for (const Object& object : all->items) {
      const moves::Move move(object);
      if (!move.failover || move.failover->node != node_ || move.volumes.empty()) continue;
      const moves::Volume& first = move.volumes.front();
      if (move.has_ended()) {
        auto now = session_.get({&schema::builtin_kind("", "persistentvolumes"), "", first.name});
        if (!is_done || !now || now->annotation(moves::kMovedBy) != object.uid()) continue;
      }
      moves_.push_back(object.key());
      std::erase_if(copies_, [&](const ClaimStandby& copy) {
        return copy.key.ns == object.ns() && copy.has_claim(first.claim);
      });
    }
    return {};
  }

  Error nothing_to_do() {
    if (!session_.list_all(standbys::kind(), "", "", ""))
      return {Code::kUnavailable, "the cluster runs an earlier release, which has no standbys"};
    if (!session_.get({&schema::builtin_kind("", "nodes"), "", node_}))
      return {Code::kNotFound, "there is no node " + printable(node_) + ", and no copy from one"};
    return {Code::kConflict, "no claim on " + node_ + " has a copy on a standby"};
  }

  // Returns the time up to which it has promised the writes.
  int64_t announce(const ClaimStandby& copy) {
    const int64_t now = session_.now_ns();
    const bool is_exact = copy.state.phase != standbys::Phase::kCurrent;
    const int64_t time =
        is_exact ? copy.state.copy_time : now / std::nano::den - standbys::kCurrentSeconds;
    fmt::print("{}: the copy on {} is from {} ({}){}\n", copy.title(), copy.target,
               short_time(time * std::nano::den, now), time_ago(time * std::nano::den, now),
               is_exact ? "" : " or later");
    for (const std::string& revert : reverts_after(session_, copy, time)) {
      fmt::print(
          "! The copy may be from before volumerevert/{}, so the writes that it has reverted may "
          "return.\n",
          revert);
    }
    if (!copy.state.obstacle.empty()) fmt::print("! {}\n", printable(copy.state.obstacle));
    for (const Object& pod : pods_) {
      if (controller_reference(pod) == nullptr && pod.field("spec.nodeName") == node_ &&
          uses_volumes(pod, copy.key.ns, copy.volumes))
        fmt::print("! pod/{} is deleted, and no controller replaces it.\n", pod.name());
    }
    return time;
  }

  Status start_moves() {
    if (copies_.empty()) return {};
    std::vector<boost::json::object> bodies;
    for (const ClaimStandby& copy : copies_) {
      bodies.push_back(moves::new_failover(
          copy.volumes.at(0).claim,
          {.node = node_, .not_before = announce(copy), .force = options_.flag("force")}));
    }
    if (is_outdated_) {
      fmt::print("! The older files on {} are set aside.\n", node_);
    } else {
      fmt::print(
          "! A failover loses all writes after the copy.\n! If {} is only cut off, its Pods still "
          "run, and clients on its side can still write there. Switch it off if you can.\n",
          node_);
    }
    // The dead machine's stateless Pods may take that room only after this question.
    fmt::print("! If a standby's node lacks room, stateless Pods there are preempted.\n");
    std::fflush(stdout);
    if (Status s = ask_to_proceed(session_, options_, "Fail over?"); !s) return s;
    for (size_t i = 0; i < copies_.size(); ++i) {
      const auto move = create_move(session_, copies_[i].key.ns, bodies[i]);
      if (move) moves_.push_back(*move);
      if (!move) failures_ += "\n  " + copies_[i].title() + ": " + printable(move.error().message);
    }
    return {};
  }

  Status await_pods(const std::string& ns, const moves::Move& move, const Deadline& deadline) {
    auto is_application = [&](const Object& pod) {
      const auto* owner = controller_reference(pod);
      return owner != nullptr && text_of(owner->kind()) != "Job" &&
             uses_volumes(pod, ns, move.volumes);
    };
    auto is_ready = [](const Object& pod) {
      return status_of_condition(pod.as<core::v1::Pod>()->status(), "Ready") == "True";
    };
    if (std::ranges::none_of(pods_, is_application)) return {};
    do {
      std::fflush(stdout);
      auto now = session_.list_all(schema::builtin_kind("", "pods"), ns, "", "");
      if (!now) continue;
      std::erase_if(now->items, [&](auto& p) { return p.terminating() || !is_application(p); });
      if (now->items.empty() || !std::ranges::all_of(now->items, is_ready)) continue;
      for (const Object& pod : now->items)
        fmt::print("pod/{} in {} is ready on {}\n", pod.name(), ns, move.target);
      return {};
    } while (pause(session_, kPoll, deadline));
    return Error(Code::kTimeout,
                 fmt::format("pvc/{} is on {}, but its Pods aren't ready; see `kubus why -n {}`",
                             move.volumes.at(0).claim, move.target, ns));
  }

  Status follow(const Deadline& deadline) {
    std::multimap<std::string, moves::Move> switched;  // by namespace
    for (const ObjectKey& key : moves_) {
      const auto ended = await_switch(session_, key, deadline);
      if (ended) {
        switched.emplace(key.ns, moves::Move(*ended));
        continue;
      }
      failures_ +=
          fmt::format("\n  volumemove/{} in {}: {}", key.name, key.ns, ended.error().message);
    }
    if (!switched.empty() && !is_outdated_) {
      fmt::print(
          "If {} returns, `kubus volume snapshots` lists the old files, with the lost writes, as "
          "CLAIM-aside-…; `kubus volume clone` opens them.\nwaiting for the Pods\n",
          node_);
    }
    for (const auto& [ns, move] : switched) {
      if (Status s = await_pods(ns, move, deadline); !s) failures_ += "\n  " + s.error().message;
    }
    if (!failures_.empty())
      return Error(Code::kConflict, "the failover isn't complete; you can repeat it:" + failures_);
    fmt::print("node/{} failed over\n", node_);
    return {};
  }

  Session& session_;
  const std::string& node_;
  const OptionValues& options_;
  std::vector<ClaimStandby> copies_;  // that need a move
  bool is_outdated_ = false;          // the node works, but has older files than those copies
  std::vector<ObjectKey> moves_;
  std::vector<Object> pods_;  // before the switches
  std::string failures_;      // a line for each
};

}  // namespace

Status fail_over_node(Session& session, const std::string& node, const Invocation& call) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  if (!call.options.given("timeout")) *timeout = std::chrono::minutes(10);
  Status status = NodeFailover(session, node, call.options).run(*timeout);
  if (status || status.error().code != Code::kForbidden) return status;
  return Error(Code::kForbidden, "only an administrator can fail over: " + status.error().message);
}

Status review_standbys_for_removal(Session& session, const std::string& node, bool is_lost) {
  const auto all = read_claim_standbys(session);
  // Roles from earlier releases lack the kind.
  if (!all) return all.error().code == Code::kForbidden ? Status() : Status(all.error());
  for (const ClaimStandby& one : *all) {
    if (!one.state.has_copy()) continue;
    if (one.source == node && !is_lost) {
      return Error(Code::kConflict,
                   fmt::format("{0} has a standby on {1}; first run `kubus node switchover {2}`, "
                               "or `kubus node failover {2}` if the machine is dead",
                               one.title(), one.target, node));
    }
    if (one.target != node || node_answers(session, one.source)) continue;
    if (is_lost && !node_answers(session, node)) continue;
    return Error(
        Code::kConflict,
        fmt::format(
            "{0} has its only copy on {1} while {2} is down; first run `kubus node failover {2}`",
            one.title(), node, one.source));
  }
  return {};
}

}  // namespace kubus::cli
