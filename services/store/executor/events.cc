// events_after and heads: the events of a lane, and the last revisions of lanes.
#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "services/store/executor/scope.h"
#include "services/store/state/event_builder.h"

namespace kubus::store {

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
    return Error(Code::kBadRequest, "the lane is malformed");
  return out;
}

// Uses committed revisions only: the page has no events of an open batch, so it must not return the
// batch's revision.
Status run_events_after(Scope& s) {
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
  auto lane = lane_of(s.op, s.kind);
  if (!lane) return lane.error();
  View view = s.env.state.committed();
  s.out->revision = view.revision();
  s.out->head = view.head(*lane);
  s.out->heads.emplace_back(*std::move(lane), s.out->head);
  return {};
}

}  // namespace kubus::store
