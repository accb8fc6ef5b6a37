#include "services/history/explanation/record/reader.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/points.h"
#include "services/history/replay/lane_source.h"

namespace kubus::explanation {
namespace {

// Returns all that distinguishes one read from another; "" for other requests.
std::string identity_of(const wire::RequestT& request) {
  if (request.operations.size() != 1) return "";
  const wire::OperationT& op = *request.operations[0];
  if (op.verb != wire::Verb::Get && op.verb != wire::Verb::List && op.verb != wire::Verb::History)
    return "";
  return fmt::format("{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}", static_cast<int>(op.verb),
                     op.group, op.resource, op.namespace_, op.name, op.subresource, op.revision,
                     op.limit, op.without_objects, op.continue_token, op.field_selector,
                     op.label_selector);
}

wire::RequestT request_at(wire::Verb verb, const ObjectKey& key, Revision at) {
  wire::RequestT request = kit::request_for(verb, key);
  request.operations[0]->revision = at.value();
  if (at) request.operations[0]->match = wire::ListMatch::Exact;
  return request;
}

}  // namespace

Reader::Reader(inquiry::Source& source, const Options& options)
    : source_(source),
      options_(options),
      now_ns_(options.time_ns != 0 ? options.time_ns : source.now_ns()) {}

Result<kit::Answer> Reader::call(wire::RequestT request) {
  if (!status_) return status_.error();
  std::string identity = identity_of(request);
  if (identity.empty()) return source_.call(std::move(request));
  request.operations[0]->force = true;  // with old changes
  auto known = answers_.find(identity);
  if (known != answers_.end()) return known->second;
  return answers_.emplace(identity, source_.call(std::move(request))).first->second;
}

void Reader::deny(std::string_view verb, const schema::KindInfo& kind, const std::string& ns) {
  std::string where = kind.namespaced && !ns.empty() ? fmt::format(" in {}", ns) : "";
  missing_.insert(fmt::format("{} {}{}", verb, kind.resource, where));
  partly_blind_ = true;
  ++refusals_;
}

void Reader::fail(const Error& error) {
  bool expected = error.code == Code::kNotFound || error.code == Code::kExpired ||
                  error.code == Code::kForbidden;
  if (!expected && status_) status_ = error;
}

std::vector<std::string> Reader::take_missing_rights() {
  std::vector<std::string> out(missing_.begin(), missing_.end());
  missing_.clear();
  partly_blind_ = false;
  return out;
}

std::optional<kit::Answer> Reader::read(wire::RequestT request, const ObjectKey& key) {
  auto answer = call(std::move(request));
  if (answer) return *std::move(answer);
  if (answer.error().code == Code::kForbidden)
    deny(key.name.empty() ? "list" : "get", *key.kind, key.ns);
  // A spec may have a name that no object can have.
  if (answer.error().code != Code::kBadRequest) fail(answer.error());
  return std::nullopt;
}

Object Reader::get(const ObjectKey& key, Revision at) {
  auto answer = read(request_at(wire::Verb::Get, key, at ? at : options_.at), key);
  if (!answer) return {};
  auto object = inquiry::object_in(*answer, *key.kind, answer->outcome().object());
  if (!object) fail(object.error());
  return object ? *object : Object();
}

std::vector<Object> Reader::list_if_permitted(const schema::KindInfo& kind, const std::string& ns,
                                              const std::string& fields) {
  auto all = inquiry::read_objects(*this, {&kind, ns, {}}, "", fields, options_.at);
  return all ? *std::move(all) : std::vector<Object>();
}

std::vector<Object> Reader::list(const schema::KindInfo& kind, const std::string& ns,
                                 const std::string& labels, uint32_t limit, Revision at) {
  ObjectKey all{&kind, kind.namespaced ? ns : "", ""};
  std::vector<Object> out;
  std::string token;
  // In a large namespace, a page can end before it has found anything.
  do {
    wire::RequestT request = request_at(wire::Verb::List, all, at ? at : options_.at);
    request.operations[0]->label_selector = labels;
    request.operations[0]->limit = limit;
    request.operations[0]->continue_token = token;
    auto answer = read(std::move(request), all);
    if (!answer) break;
    const auto* items = answer->outcome().items();
    for (flatbuffers::uoffset_t i = 0; items != nullptr && i < items->size(); ++i) {
      if (auto object = inquiry::object_in(*answer, kind, items->Get(i)->bytes()))
        out.push_back(*object);
    }
    token = string_of(answer->outcome().continue_token());
  } while (!token.empty() && (limit == 0 || out.size() < limit));
  return out;
}

Revision Reader::revision_at(int64_t seconds) {
  auto found = inquiry::revision_of(*this, {0, std::min(seconds * kSecond, now_ns_)});
  return found ? *found : Revision();
}

inquiry::Events Reader::versions(const ObjectKey& key, uint32_t limit, bool objects, Revision to) {
  if (!to) to = options_.at;
  wire::RequestT request = kit::request_for(wire::Verb::History, key);
  request.operations[0]->revision = to ? to.value() + 1 : 0;
  request.operations[0]->limit = limit;
  request.operations[0]->without_objects = !objects;
  auto answer = read(std::move(request), key);
  return answer ? events_in(*answer) : inquiry::Events();
}

inquiry::Events Reader::events_after(const bus::LaneId& lane, Revision after) {
  wire::RequestT request = replay::history_request(lane, after);
  request.operations[0]->without_objects = true;
  auto answer = call(std::move(request));
  if (!answer) fail(answer.error());
  return answer ? events_in(*answer) : inquiry::Events();
}

inquiry::Events Reader::events_in(const kit::Answer& answer) const {
  inquiry::Events out;
  if (answer.outcome().events() == nullptr) return out;
  for (const auto* item : *answer.outcome().events()) {
    const auto* bytes = item->bytes();
    if (bytes == nullptr) continue;
    auto event =
        kit::EventView::from(answer.payload().part({bytes->data(), bytes->size()}), kinds());
    if (event && event->kind() != nullptr) out.push_back(*std::move(event));
  }
  return out;
}

std::map<uint64_t, kit::EventView> Reader::events(const std::set<uint64_t>& revisions) {
  std::map<uint64_t, kit::EventView> out;
  auto found = inquiry::events_with_objects(*this, {revisions.upper_bound(0), revisions.end()});
  if (!found) fail(found.error());
  if (!found) return out;
  for (const kit::EventView& event : *found) out.emplace(event.revision().value(), event);
  return out;
}

inquiry::Events Reader::causes(uint64_t revision) {
  auto found = inquiry::trace(*this, {revision}, {.causes = true});
  if (!found) fail(found.error());
  if (!found) return {};
  std::erase_if(*found, [&](const kit::EventView& event) {
    return event.kind() == nullptr || event.revision().value() == revision;
  });
  std::ranges::reverse(*found);
  return *std::move(found);
}

std::optional<diagnosis::Finding> Reader::diagnose(const ObjectKey& key, bool patient, Revision at,
                                                   int64_t time_ns) {
  Object object = get(key, at);
  if (!object) return std::nullopt;
  diagnosis::Moment moment;
  moment.now = (at ? time_ns : now_ns_) / kSecond;
  moment.patient = patient;
  diagnosis::SourceView view(*this, at ? at : options_.at, moment);
  auto finding = diagnosis::diagnose(view, object);
  for (const schema::KindInfo* kind : view.denied()) {
    deny("get", *kind, key.ns);
    if (diagnosis::is_workload(*kind)) unseen_.insert(key);
  }
  if (!view.status()) fail(view.status().error());
  return finding;
}

boost::json::object json_of(const Object& object) {
  if (!object) return {};
  return std::move(codec::to_value(object.kind(), object.bytes()).as_object());
}

ObjectKey key_of(const kit::EventView& event) {
  return {event.kind(), string_of(event->namespace_()), string_of(event->name())};
}

std::optional<ObjectKey> controller_of(const Object& object, const schema::Registry& kinds) {
  boost::json::object whole = json_of(object);
  for (const auto& owner : array_in(object_in(whole, "metadata"), "ownerReferences")) {
    const auto* kind = kind_of_owner(kinds, text_in(owner, "apiVersion"), text_in(owner, "kind"));
    if (kind == nullptr || !flag_in(owner, "controller")) continue;
    return ObjectKey{kind, std::string(kind->namespaced ? object.ns() : ""),
                     string_in(owner, "name")};
  }
  return std::nullopt;
}

}  // namespace kubus::explanation
