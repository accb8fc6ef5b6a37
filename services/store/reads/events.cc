// events_after and heads: the events of a lane, and the last revisions of lanes.
#include <algorithm>
#include <map>

#include "bus/selections.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/access.h"
#include "services/store/reads/old_reads.h"
#include "services/store/reads/outline_keeper.h"
#include "services/store/reads/reads.h"
#include "services/store/state/event_builder.h"
#include "services/store/write/new_kinds.h"

namespace kubus::store {
namespace {

constexpr size_t kFilteredPageBytes = 512 * 1024, kMergedLaneBytes = 128 * 1024;

Access watch_access(const Scope& s, const Lane& lane) {
  Access access;
  access.actor = s.caller.actor;
  access.identity = s.caller.identity;
  access.verb = wire::Verb::EventsAfter;
  access.kind = lane.kind;
  access.ns = lane.ns;
  access.name = lane.name;
  return access;
}

bool may_watch(const Scope& s, const Lane& lane) {
  return s.env.authorizer.authorize(watch_access(s, lane), s.view()).ok();
}

// Returns the lanes that a filtered lane is merged from. kForbidden: the caller may watch none.
Result<std::vector<Lane>> merged_lanes(const Scope& s, const std::string& ns) {
  if (ns == "*") return std::vector<Lane>(1);
  if (ns.size() > kMaxNs) return Error(Code::kBadRequest, "the namespace's name is too long");
  const schema::Registry& kinds = s.env.ports.kinds;
  std::vector<Lane> lanes{{&schema::builtin_kind("", "namespaces"), "", ns, ""}};
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (kind->stored && kind->namespaced && &kinds.storage_version(*kind) == kind)
      lanes.push_back({kind, ns, "", ""});
  }
  for (const schema::KindInfo* kind : kinds.removed()) {
    if (kind->namespaced) lanes.push_back({kind, ns, "", ""});
  }
  if (std::ranges::any_of(lanes, [&](const Lane& l) { return may_watch(s, l); })) return lanes;
  return forbidden(user_of(watch_access(s, {})), {"watch", "*", "*", "", ns});
}

Status read_old(Scope& s, const View& view, const std::string& ns) {
  OldReads old(s);
  EventsPage page = old.events_after(ns, Revision(s.op.after()));
  s.out->events = std::move(page.events);
  if (s.op.without_objects()) strip_objects(&s.out->events);
  s.out->continue_token = std::to_string(page.complete_to.value());
  s.out->oldest = old.start();
  s.out->head = s.out->revision = view.revision();
  return {};
}

// The continue token is the revision up to which the page is complete. It advances over events that
// the caller may not watch.
Status read_filtered(Scope& s, const View& view, const std::string& ns) {
  auto lanes = merged_lanes(s, ns);
  if (!lanes) return lanes.error();
  Revision after(s.op.after()), complete = view.revision();
  if (s.op.force() && after < view.compacted()) return read_old(s, view, ns);
  if (Status st = s.op.forward() ? Status() : view.check_followable({}, after); !st) return st;
  std::map<Revision, Payload> found;
  for (const Lane& lane : *lanes) {
    auto page = view.events_after(lane, after, ns == "*" ? kFilteredPageBytes : kMergedLaneBytes);
    if (!page) return page.error();
    if (page->complete_to < page->head) complete = std::min(complete, page->complete_to);
    for (Payload& bytes : page->events) {
      const auto* e = flatbuffers::GetRoot<wire::Event>(bytes.data());
      Lane object{view.kinds().ever_by_resource(text_of(e->group()), text_of(e->resource())),
                  string_of(e->namespace_()), string_of(e->name()), ""};
      Revision revision(e->revision());
      if (revision <= complete && object.kind != nullptr && may_watch(s, object))
        found.emplace(revision, std::move(bytes));
    }
  }
  size_t bytes = 0;
  for (auto& [revision, event] : found) {
    if (revision > complete) break;
    bytes += event.size();
    s.out->events.push_back(std::move(event));
    if (bytes >= kFilteredPageBytes) complete = revision;
  }
  if (s.op.without_objects()) strip_objects(&s.out->events);
  s.out->continue_token = std::to_string(complete.value());
  s.out->oldest = std::max(view.compacted(), s.op.forward() ? Revision() : view.last_jump());
  if (s.op.force()) s.out->oldest = OldReads(s).start();
  s.out->head = s.out->revision = view.revision();
  return {};
}

// Converts between times and revisions, which reveals no object. The head is the last revision at
// `at_time`, or else the last change up to `revision`, which skips the numbers of a jump.
// `revision` is also answered by a notice that has nothing but its time.
Status read_point(Scope& s, const View& view) {
  auto head = s.op.at_time() == 0 ? view.revision() : view.revision_at(s.op.at_time());
  OldChanges old = s.env.state.old_changes();
  if (uint64_t last = !head && s.op.force() ? old.last_at(s.op.at_time()) : 0)
    head = Revision(last);
  if (!head) return head.error();
  s.out->head = *head;
  s.out->revision = view.revision();
  Revision asked(s.op.revision());
  if (!asked || asked > view.revision()) return {};
  bool kept = asked >= view.compacted();
  Revision change = kept ? view.last_change_at(asked) : asked;
  if (s.op.at_time() == 0) s.out->head = change;
  Payload event = change ? view.event(change) : Payload();
  // Compaction may have erased the record at the horizon, which is still a valid point.
  if (event.empty() && kept && asked < view.revision()) event = view.event(asked.next());
  if (event.empty() && s.op.force()) event = old.at(asked.value()).value_or(OldChange()).event;
  if (event.empty()) return {};
  int64_t time = flatbuffers::GetRoot<wire::Event>(event.data())->time();
  flatbuffers::FlatBufferBuilder b(64);
  b.Finish(wire::CreateEvent(b, 1, wire::EventType::Notice, asked.value(), time));
  s.out->events.emplace_back(Buffer(b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()));
  return {};
}

}  // namespace

Result<Lane> lane_of(const wire::Operation& op, const schema::KindInfo* kind) {
  const wire::Lane* lane = op.lane();
  Lane out;
  out.kind = kind;
  if (lane == nullptr) {
    out.ns = text_of(op.namespace_());
    out.name = text_of(op.name());
  } else {
    out.ns = text_of(lane->namespace_());
    out.name = text_of(lane->name());
    out.node = text_of(lane->node());
  }
  if (!out.node.empty()) out = Lane{nullptr, "", "", out.node};
  bool loose = out.kind == nullptr && (!out.ns.empty() || !out.name.empty());
  bool homeless =
      out.kind != nullptr && out.kind->namespaced && !out.name.empty() && out.ns.empty();
  if (loose || homeless || out.ns.size() > kMaxNs || out.name.size() > kMaxName ||
      out.node.size() > kMaxName)
    return Error(Code::kBadRequest, phrase::kMalformedLane);
  return out;
}

// Uses committed revisions only: the page has no events of an open batch, so it must not return the
// batch's revision.
Status run_events_after(Scope& s) {
  if (std::string ns(filtered_lane(s.op)); !ns.empty())
    return read_filtered(s, s.env.state.committed(), ns);
  auto lane = lane_of(s.op, s.kind);
  if (!lane) return lane.error();
  View view = s.env.state.committed();
  Revision after(s.op.after());
  bool follows = !s.op.forward();
  if (Status st = follows ? view.check_followable(*lane, after) : Status(); !st) return st;
  auto page = view.events_after(*lane, after);
  if (!page) return page.error();
  s.out->events = std::move(page->events);
  if (s.op.without_objects()) strip_objects(&s.out->events);
  Revision start = follows ? view.last_jump() : Revision();
  s.out->oldest = std::max(view.compacted(), start);
  // Some followers ask for the head in order to start there.
  s.out->head = after > view.revision() ? std::max(page->head, start) : page->head;
  s.out->revision = view.revision();
  return {};
}

Status run_heads(Scope& s) {
  if (!filtered_lane(s.op).empty()) {
    bool asks = s.op.patch() != nullptr && s.op.patch()->size() > 0;
    return asks ? s.env.outline->answer(s) : read_point(s, s.env.state.committed());
  }
  auto lane = lane_of(s.op, s.kind);
  if (!lane) return lane.error();
  // Followers ask for the head first. An older leader would leave a gap that they can't see.
  if (bus::is_selection(lane->node) && !members_write_selections(s.env))
    return Error(Code::kNotFound, "this lane starts when all members of the store are upgraded");
  View view = s.env.state.committed();
  s.out->revision = view.revision();
  s.out->head = view.head(*lane);
  s.out->heads.emplace_back(*std::move(lane), s.out->head);
  return {};
}

}  // namespace kubus::store
