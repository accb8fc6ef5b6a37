#include "services/history/inquiry/events.h"

#include <algorithm>
#include <set>

#include "bus/kit/requests.h"
#include "bus/old_changes.h"
#include "bus/pruned.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/inquiry/event_text.h"

namespace kubus::inquiry {
namespace {

constexpr size_t kMaxRevisions = 1000;  // of a request; the store's limit
constexpr size_t kMaxObjects = 100;

Status append_events(const kit::Answer& answer, const schema::Registry& kinds, Events* out) {
  const auto* events = answer.outcome().events();
  for (size_t i = 0; events && i < events->size(); ++i) {
    const auto* bytes = events->Get(i)->bytes();
    if (!bytes) continue;
    auto event = kit::EventView::from(answer.payload().part({bytes->data(), bytes->size()}), kinds);
    if (!event) return Error(Code::kInternal, "the store sent a malformed event");
    out->push_back(*std::move(event));
  }
  return {};
}

bool is_former(const kit::EventView& event) {
  return bus::is_former_version(event.event());
}

// Drops what lies outside the range. Returns true if no older version belongs to it.
bool limit_to(const VersionRange& range, Events* events) {
  size_t keep = 0, changes = 0;
  while (keep < events->size() && (*events)[keep].revision() > range.after &&
         (range.limit == 0 || changes < range.limit))
    changes += is_former((*events)[keep++]) ? 0 : 1;
  bool enough =
      keep < events->size() || (range.limit != 0 && changes >= range.limit && !range.with_previous);
  if (range.with_previous && keep < events->size()) ++keep;
  if (enough) events->resize(keep);
  return enough;
}

}  // namespace

Result<Events> versions_of(Source& source, const ObjectKey& key, const VersionRange& range) {
  Events out;
  std::string token;
  uint64_t before = range.to ? range.to.value() + 1 : 0;
  do {
    wire::RequestT request = kit::request_for(wire::Verb::History, key);
    request.operations[0]->continue_token = token;
    request.operations[0]->revision = before;
    request.operations[0]->force = true;
    if (range.limit == 1) request.operations[0]->limit = 2;  // with the previous version
    auto answer = source.call(std::move(request));
    if (!answer) return answer.error();
    if (Status s = append_events(*answer, source.kinds(), &out); !s) return s.error();
    if (!range.with_previous) std::erase_if(out, is_former);
    if (limit_to(range, &out)) return out;
    const auto* next = answer->outcome().continue_token();
    token = next ? next->str() : "";
  } while (!token.empty());
  return out;
}

Result<Events> trace(Source& source, const std::vector<uint64_t>& revisions, TraceOptions options) {
  Events out;
  for (size_t begin = 0; begin < revisions.size(); begin += kMaxRevisions) {
    wire::RequestT request;
    auto op = std::make_unique<wire::OperationT>();
    op->verb = wire::Verb::Trace;
    op->revisions.assign(
        revisions.begin() + static_cast<long>(begin),
        revisions.begin() + static_cast<long>(std::min(begin + kMaxRevisions, revisions.size())));
    op->force = true;
    op->backward = options.causes;
    op->forward = options.effects;
    op->without_objects = !options.objects;
    request.operations.push_back(std::move(op));
    auto answer = source.call(std::move(request));
    if (!answer) return answer.error();
    if (Status s = append_events(*answer, source.kinds(), &out); !s) return s.error();
  }
  std::sort(out.begin(), out.end(),
            [](const auto& a, const auto& b) { return a.revision() < b.revision(); });
  auto twice = std::unique(out.begin(), out.end(), [](const auto& a, const auto& b) {
    return a.revision() == b.revision();
  });
  out.erase(twice, out.end());
  return out;
}

// A page has a maximum size; what doesn't fit is requested again.
Result<Events> events_with_objects(Source& source, const std::vector<uint64_t>& revisions) {
  Events out;
  std::vector<uint64_t> left = revisions;
  while (!left.empty()) {
    std::vector<uint64_t> now(left.begin(),
                              left.begin() + static_cast<long>(std::min(left.size(), kMaxObjects)));
    auto part = trace(source, now, {.objects = true});
    if (!part) return part.error();
    uint64_t last = part->empty() ? now.back() : part->back().revision().value();
    // Events are ordered by revision, so a full page ends before the last requested one.
    bool full = part->size() < now.size() && !part->empty();
    out.insert(out.end(), part->begin(), part->end());
    std::erase_if(left, [&](uint64_t r) { return r <= (full ? last : now.back()); });
  }
  return out;
}

boost::json::value value_of(const kit::EventView& event, bool with_deleted) {
  auto object = event.object();
  if (!object || (event->type() == wire::EventType::Deleted && !with_deleted)) return {};
  return codec::to_value(object->kind(), object->bytes());
}

std::vector<uint64_t> causes_of(const kit::EventView& event) {
  if (!event->cause() || !event->cause()->revisions()) return {};
  return {event->cause()->revisions()->begin(), event->cause()->revisions()->end()};
}

bool is_purged(const kit::EventView& event) {
  return event->purged() != nullptr && event->purged()->size() > 0;
}

bool is_pruned(const kit::EventView& event) {
  return bus::is_pruned(event.event());
}

Result<boost::json::value> current_value(Source& source, const ObjectKey& key) {
  auto object = read_object(source, key);
  if (object) return codec::to_value(object->kind(), object->bytes());
  if (object.error().code == Code::kNotFound) return boost::json::value();
  return object.error();
}

Status require_content(const schema::KindInfo& kind) {
  if (!kind.confidential) return {};
  return Error(Code::kBadRequest, "events have no content of " + kind.resource +
                                      "; `kubus history` shows which of their fields changed");
}

}  // namespace kubus::inquiry
