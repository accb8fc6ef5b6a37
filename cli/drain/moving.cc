#include "cli/drain/moving.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/reports.h"
#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "cli/streams/pod_streams.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/kept/query.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/common/net/bytestream/tickets.h"
#include "services/history/inquiry/claim_standbys.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli {
namespace {

std::string disk_space(int64_t bytes) {
  double mib = static_cast<double>(bytes) / (1 << 20);
  return mib < 1024 ? fmt::format("{:.1f} MiB", mib) : fmt::format("{:.1f} GiB", mib / 1024);
}

// Returns the volumes by "namespace/claim".
Result<std::map<std::string, Object>> movable_volumes(Session& session, const std::string& node) {
  auto page = session.list_all(schema::builtin_kind("", "persistentvolumes"), "",
                               fmt::format("{}={}", storage::kHostname, node), "");
  if (!page) return page.error();
  std::map<std::string, Object> out;
  for (const Object& volume : page->items) {
    if (moves::node_of_movable(volume) == node) out[storage::claim_key_of(volume)] = volume;
  }
  return out;
}

Result<stream::Ticket> disk_ticket(Session& session, const std::string& node, const char* what) {
  wire::RequestT request =
      kit::request_for(wire::Verb::Connect, {&schema::builtin_kind("", "nodes"), "", node});
  wire::OperationT& op = *request.operations[0];
  op.subresource = kept::kUsage;
  op.connect = std::make_unique<wire::ConnectT>();
  op.connect->command = kept::Query{.until_ns = session.now_ns(), .as_table = true}.words();
  op.connect->container = what;
  auto answer = session.call(std::move(request));
  return answer ? stream::ticket_of(answer->outcome()) : answer.error();
}

boost::json::value disk_report(const Result<std::string>& text) {
  if (!text) return {};
  return kit::decode_report(kit::Report::kUsage, as_bytes(*text)).value_or(boost::json::value());
}

std::string progress_of(const moves::Move& move) {
  std::string out;
  for (const moves::Volume& one : move.volumes)
    out += (out.empty() ? "pvc/" : ", pvc/") + one.claim;
  out += ": " + move.message;
  if (move.phase == moves::kCopying && move.copy.state == moves::kRunning && move.copy.bytes > 0)
    out +=
        fmt::format(", {} of {}", disk_space(move.copy.copied_bytes), disk_space(move.copy.bytes));
  return printable(out);
}

// Returns the disk space that the node keeps free.
int64_t reserved_disk(const Object& node) {
  boost::json::value status = codec::part_to_value(node.kind(), node.bytes(), "status");
  auto bytes = [&](const char* list) {
    return Quantity::parse(text_in(object_in(status, list), "ephemeral-storage"))
        .value_or(Quantity())
        .units();
  };
  return bytes("capacity") - bytes("allocatable");
}

// Counts the move's ready Pods on the node that a controller would replace.
int64_t ready_users(const kit::Page& all, const moves::Move& move, const std::string& node) {
  auto is_moved = [&](const storage::PodClaim& used) { return move.has_claim(used.name); };
  return std::ranges::count_if(all.items, [&](const Object& pod) {
    // A Job can finish before it is seen to be ready.
    const auto* owner = controller_reference(pod);
    return owner != nullptr && text_of(owner->kind()) != "Job" &&
           pod.field("spec.nodeName") == node &&
           std::ranges::any_of(storage::claims_of(pod), is_moved) &&
           status_of_condition(pod.as<core::v1::Pod>()->status(), "Ready") == "True";
  });
}

Status await_moved_pods(Session& session, const Object& object, const Deadline& deadline,
                        const kit::Page& before) {
  moves::Move move(object);
  int64_t wanted = ready_users(before, move, move.source);
  if (wanted == 0) return {};
  boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  Deadline limit(session, std::chrono::seconds(number_in(spec, "maxPauseSeconds", 600)));
  fmt::print("waiting for the Pods to be ready on {}\n", move.target);
  std::fflush(stdout);
  do {
    auto now = session.list_all(schema::builtin_kind("", "pods"), std::string(object.ns()), "",
                                "spec.nodeName=" + move.target);
    if (now && ready_users(*now, move, move.target) >= wanted) return {};
  } while (!limit.passed() && pause(session, std::chrono::milliseconds(250), deadline));
  if (move.source == move.target) {
    return Error(
        Code::kConflict,
        fmt::format("the claim is converted, but its Pods aren't ready; see `kubus why -n {}`",
                    object.ns()));
  }
  return Error(
      Code::kConflict,
      fmt::format("the files are on {0}, but their Pods aren't ready; see `kubus why -n {1}`, or "
                  "go back with `kubus uncordon {2}` and `kubus volume move {3} --to {2} -n {1}`",
                  move.target, object.ns(), move.source, text_in(spec, "claim")));
}

// Whether the active move does what the command asks for.
bool is_same_move(const Object& object, const plan::ClaimMove& claim, std::string_view new_class) {
  const moves::Move move(object);
  const boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  if (!move.is_active() || text_in(object_in(spec, "convert"), "storageClassName") != new_class)
    return false;
  const bool to_same_node = std::ranges::count(claim.to, move.target) > 0;
  if (new_class.empty()) return move.has_claim(claim.claim) && to_same_node;
  return text_in(spec, "claim") == claim.claim && (to_same_node || claim.to.front().empty());
}

}  // namespace

void add_pause_option(Options* options) {
  options->text("max-pause", "TIME", "Give up a move whose Pods have been stopped this long",
                "10m");
}

Result<ObjectKey> create_move(Session& session, const std::string& ns,
                              const boost::json::object& body) {
  auto request = kit::create_request(moves::kind(), ns, body, {});
  auto answer = request ? call_in_command(session, *std::move(request)) : request.error();
  if (!answer) return answer.error();
  auto created = inquiry::object_in(*answer, moves::kind(), answer->outcome().object());
  if (!created) return created.error();
  fmt::print("volumemove/{} created\n", created->name());
  return created->key();
}

Result<ObjectKey> start_move(Session& session, const plan::ClaimMove& claim,
                             const OptionValues& options, const std::string& new_class) {
  const Error outdated(Code::kUnavailable,
                       "the cluster runs an earlier release; run `kubus upgrade`");
  auto limit = parse_duration(options.text("max-pause"));
  if (!limit || *limit < std::chrono::seconds(1))
    return Error(Code::kBadRequest, "--max-pause must be a time such as 90s");
  auto others = session.list_all(moves::kind(), claim.ns, "", "");
  if (!others && others.error().code == Code::kNotFound) return outdated;
  if (!others) return others.error();
  for (const Object& object : others->items) {
    if (is_same_move(object, claim, new_class)) return object.key();
  }
  boost::json::object body = moves::new_move(claim.claim, claim.to);
  if (!new_class.empty()) body = moves::new_conversion(claim.claim, new_class, claim.to.front());
  boost::json::object& spec = make_object(body, "spec");
  spec["force"] = options.flag("force");
  spec["deleteEmptyDirData"] = options.flag("delete-emptydir-data");
  spec["maxPauseSeconds"] = *limit / std::chrono::seconds(1);
  if (int64_t grace = options.number("grace-period"); grace >= 0)
    spec["gracePeriodSeconds"] = grace;
  auto created = create_move(session, claim.ns, body);
  // Release 0.3.0 drops spec.convert, and then misses a target.
  if (!created && !new_class.empty() &&
      std::ranges::count(created.error().causes, "spec.to", &kubus::Cause::field) > 0)
    return outdated;
  return created;
}

Result<boost::json::value> ask_disk(Session& session, const std::string& node, const char* what) {
  const auto texts = fetch_for(session)({disk_ticket(session, node, what)});
  if (!texts) return texts.error();
  if (!texts->front()) return texts->front().error();
  return disk_report(texts->front());
}

Status await_move(Session& session, const ObjectKey& key, const Deadline& deadline) {
  auto before = session.list_all(schema::builtin_kind("", "pods"), key.ns, "", "");
  if (!before) return before.error();
  const auto switched = await_switch(session, key, deadline);
  if (!switched) return switched.error();
  return await_moved_pods(session, *switched, deadline, *before);
}

Result<Object> await_switch(Session& session, const ObjectKey& key, const Deadline& deadline) {
  Object latest;
  std::optional<moves::Move> last;
  std::string shown;
  Status s = await_object(session, key, deadline, [&](const Object& object) {
    if (!object) return true;
    latest = object;
    std::string line = progress_of(last.emplace(object));
    if (!last->volumes.empty() && last->phase != moves::kFailed &&
        std::exchange(shown, line) != line)
      fmt::print("{}\n", line);
    std::fflush(stdout);
    return last->has_ended();
  });
  if (!s) {
    s.error().message +=
        fmt::format("; the move continues, and `kubus delete volumemove/{} -n {}` cancels it",
                    key.name, key.ns);
    return s.error();
  }
  if (!last || !last->has_ended()) return Error(Code::kConflict, "the move was deleted");
  if (last->phase == moves::kSucceeded) return latest;
  return Error(Code::kConflict, printable("the files stay where they are: " + last->message));
}

Result<NodeClaims> measure_claims(Session& session, const std::string& node) {
  NodeClaims out;
  auto volumes = movable_volumes(session, node);
  if (!volumes) return volumes.error();
  if (volumes->empty()) return out;
  auto nodes =
      session.list_all(schema::builtin_kind("", "nodes"), "", "", "spec.unschedulable!=true");
  if (!nodes) return nodes.error();
  std::vector<std::string> targets, claims;
  for (const Object& other : nodes->items) {
    if (other.name() == node || !other.annotation(moves::kCanMove) ||
        targets.size() == moves::kMaxTargets)
      continue;
    targets.emplace_back(other.name());
  }
  if (targets.empty())
    return Error(Code::kConflict, "no other node can take volumes: uncordon, upgrade or add one");
  // The controller prefers a claim's standby, which needs no more room.
  for (const auto& [claim, volume] : *volumes) {
    const std::string_view standby = volume.annotation(standbys::kNodeOnVolume).value_or("");
    if (std::ranges::count(targets, standby) == 0) continue;
    out.standby_nodes[claim] = standby;
    const size_t slash = claim.find('/');
    out.moves.push_back({claim.substr(0, slash), claim.substr(slash + 1), targets});
  }
  if (out.moves.size() == volumes->size()) return out;
  kept::Tickets tickets{disk_ticket(session, node, moves::kAskSizes)};
  for (const std::string& name : targets)
    tickets.push_back(disk_ticket(session, name, moves::kAskRoom));
  auto texts = fetch_for(session)(tickets);
  if (!texts) return texts.error();
  for (size_t i = 0; i < targets.size(); ++i) {
    int64_t room = number_in(disk_report((*texts)[i + 1]), "room", -1);
    int64_t reserved = reserved_disk(*std::ranges::find(nodes->items, targets[i], &Object::name));
    if (room >= 0) out.room[targets[i]] = std::max<int64_t>(room - reserved, 0);
  }
  boost::json::value sizes = disk_report(texts->front());
  for (const auto& [claim, volume] : *volumes) {
    if (!out.standby_nodes.contains(claim)) claims.push_back(claim);
    if (storage::is_pooled(volume)) out.pooled.insert(claim);
    for (const boost::json::value& one : array_in(sizes, "volumes")) {
      if (text_in(one, "name") == volume.name()) out.bytes[claim] = number_in(one, "bytes");
    }
  }
  std::map<std::string, int64_t> bytes = out.bytes, left = out.room;
  std::ranges::stable_sort(claims, std::greater<>(), [&](const auto& name) { return bytes[name]; });
  for (const std::string& claim : claims) {
    std::ranges::stable_sort(targets, std::greater<>(),
                             [&](const auto& name) { return left[name]; });
    size_t slash = claim.find('/');
    out.moves.push_back({claim.substr(0, slash), claim.substr(slash + 1), targets});
    if (out.pooled.contains(claim)) continue;  // the controller checks the shares
    // If no node has room, the best one says what it lacks.
    std::vector<std::string>& to = out.moves.back().to;
    while (to.size() > 1 && left[to.back()] < bytes[claim]) to.pop_back();
    left[targets.front()] -= bytes[claim];
  }
  return out;
}

Status move_claims(Session& session, const std::string& node, const OptionValues& options,
                   const Deadline& deadline) {
  auto claims = measure_claims(session, node);
  if (!claims) return claims.error();
  for (const plan::ClaimMove& claim : claims->moves) {
    auto left = movable_volumes(session, node);
    if (!left) return left.error();
    if (!left->contains(claim.ns + "/" + claim.claim)) continue;  // it has moved with another
    auto move = start_move(session, claim, options);
    if (Status s = move ? await_move(session, *move, deadline) : move.error(); !s) return s;
  }
  return {};
}

Status switch_to_standbys(Session& session, const std::string& node, const OptionValues& options,
                          const Deadline& deadline) {
  if (auto found = session.get({&schema::builtin_kind("", "nodes"), "", node}); !found)
    return found.error();
  const auto all = read_claim_standbys(session);
  if (!all) return all.error();
  // One namespace's fault must not keep the others' databases on the node.
  std::string failures;
  for (const ClaimStandby& one : *all) {
    if (one.source != node) continue;
    if (one.target.empty()) {
      failures += "\n  " + one.title() + " has no standby: " + printable(one.state.message);
      continue;
    }
    auto move = start_move(session, {one.key.ns, one.volumes.at(0).claim, {one.target}}, options);
    Status s = move ? await_move(session, *move, deadline) : Status(move.error());
    if (!s && (session.interrupted() || s.error().code == Code::kTimeout)) return s;
    if (!s) failures += "\n  " + one.title() + ": " + s.error().message;
  }
  if (!failures.empty()) return Error(Code::kConflict, "the switch isn't complete:" + failures);
  fmt::print("no claim with a standby is left on {}\n", node);
  return {};
}

void add_sizes(NodeClaims claims, plan::Answer* answer) {
  for (plan::Consequence& c : answer->consequences) {
    if (c.type != "VolumeMoved") continue;
    if (claims.standby_nodes[c.object.ns + "/" + c.object.name] == c.reason) continue;
    auto bytes = claims.bytes.find(c.object.ns + "/" + c.object.name),
         room = claims.room.find(c.reason);
    if (bytes == claims.bytes.end() || room == claims.room.end()) {
      c.text += " Its size or the room there couldn't be measured.";
      c.level = plan::Consequence::Level::kWarning;
      continue;
    }
    if (claims.pooled.contains(bytes->first)) {
      c.text += fmt::format(" It has {}. Its snapshots stay behind.", disk_space(bytes->second));
      continue;
    }
    bool fits = bytes->second <= room->second;
    c.text += fmt::format(" It has {}, and {} has room for {}{}.", disk_space(bytes->second),
                          c.reason, fits ? "" : "only ", disk_space(room->second));
    room->second -= fits ? bytes->second : 0;
    if (fits) continue;
    c.level = plan::Consequence::Level::kProblem;
    answer->verdict = plan::Verdict::kProblems;
  }
  std::ranges::stable_sort(answer->consequences, {}, &plan::Consequence::level);
}

void warn_of_stranded(Session& session, const std::string& node, const std::vector<Object>& pods) {
  auto volumes = movable_volumes(session, node);
  if (!volumes) return;  // a drain needs no right to read them
  for (const Object& pod : pods) {
    for (const storage::PodClaim& used : storage::claims_of(pod)) {
      if (pods::is_finished(pod) || !volumes->contains(fmt::format("{}/{}", pod.ns(), used.name)))
        continue;
      fmt::print(stderr,
                 "Warning: pod {0}/{1} can't run elsewhere while pvc/{2} is on {3}; `kubus drain "
                 "{3} --volumes` moves it\n",
                 pod.ns(), pod.name(), used.name, node);
    }
  }
}

}  // namespace kubus::cli
