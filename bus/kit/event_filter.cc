#include "bus/kit/event_filter.h"

#include <fmt/format.h>
#include <algorithm>

#include "bus/actors.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kit {
namespace {

using field_path::within;

bool holds(const std::vector<std::string>& list, std::string_view value) {
  return list.empty() || std::find(list.begin(), list.end(), value) != list.end();
}

// "…" as the last path means that the event lists only some of the changed paths.
bool is_more(std::string_view path) {
  return path == "…";
}

template <class F>
bool any_changed(const wire::Event& e, F&& f) {
  if (e.type() != wire::EventType::Modified || !e.changed()) return false;
  for (const auto* path : *e.changed()) {
    if (is_more(text_of(path)) || f(text_of(path))) return true;
  }
  return false;
}

// The first name in a path that the schema lacks.
struct UnknownField {
  size_t at = 0;
  std::string_view name, nearest;
};

std::optional<UnknownField> unknown_field(const schema::TypeInfo* type, std::string_view path) {
  for (std::string_view rest = path;; rest.remove_prefix(1)) {
    size_t at = path.size() - rest.size();
    std::string_view name = field_path::take_name(&rest);
    const schema::FieldInfo* field = type != nullptr ? type->find(name) : nullptr;
    // Without its schema, a custom kind may have any field.
    if (field == nullptr && type != nullptr && type->generic()) return std::nullopt;
    if (field == nullptr) return UnknownField{at, name, type != nullptr ? type->nearest(name) : ""};
    if (field->is_map || field->kind == schema::ValueKind::kRawJson) return std::nullopt;
    if (field->is_list) field_path::skip_item(&rest);
    if (rest.empty()) return std::nullopt;
    type = field->type;
  }
}

bool is(EventFilter::Only only, const wire::Event& e) {
  switch (only) {
    case EventFilter::Only::kCreated:
      return e.type() == wire::EventType::Added;
    case EventFilter::Only::kDeleted:
      return e.type() == wire::EventType::Deleted;
    case EventFilter::Only::kStatus:
      return any_changed(e, [](std::string_view p) { return within(p, "status"); });
    case EventFilter::Only::kSpec:
      return any_changed(
          e, [](std::string_view p) { return !within(p, "status") && !within(p, "metadata"); });
  }
  return false;
}

std::optional<Object> labelled(const EventView& event) {
  if (auto object = event.object()) return object;
  const auto* meta = event->metadata();
  if (event.kind() == nullptr || meta == nullptr) return std::nullopt;
  return Object::from(*event.kind(), event.payload().part({meta->data(), meta->size()}));
}

bool labels_match(const selectors::LabelSelector& selector, const EventView& event) {
  if (selector.everything()) return true;
  auto object = labelled(event);
  if (object && selector.matches([&](std::string_view key) { return object->label(key); }))
    return true;
  const wire::Before* before = event->before();
  if (before == nullptr || !before->labels_changed()) return false;
  return selector.matches([&](std::string_view key) -> std::optional<std::string_view> {
    if (!before->labels()) return std::nullopt;
    for (const wire::Label* label : *before->labels()) {
      if (text_of(label->key()) == key) return text_of(label->value());
    }
    return std::nullopt;
  });
}

// Text for people names service accounts without "system:".
bool actor_matches(const std::vector<std::string>& actors, const wire::Event& e) {
  std::string_view user = text_of(e.user());
  if (holds(actors, text_of(e.actor())) || (!user.empty() && holds(actors, user))) return true;
  if (user.empty() && holds(actors, bus::shown_name(text_of(e.actor())))) return true;
  return user.starts_with("system:serviceaccount:") &&
         holds(actors, user.substr(user.find(':') + 1));
}

bool kind_matches(const std::vector<const schema::KindInfo*>& kinds, const wire::Event& e) {
  if (kinds.empty()) return true;
  return std::any_of(kinds.begin(), kinds.end(), [&](const schema::KindInfo* k) {
    return k->resource == text_of(e.resource()) && k->group == text_of(e.group());
  });
}

}  // namespace

bool EventFilter::matches(const EventView& event) const {
  const wire::Event& e = event.event();
  if (!kind_matches(kinds, e) || !holds(namespaces, text_of(e.namespace_())) ||
      !holds(names, text_of(e.name())) || !holds(nodes, text_of(e.node())))
    return false;
  if (!actor_matches(actors, e)) return false;
  if (!only.empty() && std::none_of(only.begin(), only.end(), [&](Only o) { return is(o, e); }))
    return false;
  auto touches = [&](std::string_view p) {
    return std::any_of(changed.begin(), changed.end(), [&](const std::string& wanted) {
      return !wanted.empty() && (within(p, wanted) || within(wanted, p));
    });
  };
  if (!changed.empty() && !any_changed(e, touches)) return false;
  return labels_match(labels, event);
}

bus::LaneId EventFilter::lane() const {
  bus::LaneId lane;
  if (kinds.size() != 1) return lane;
  const schema::KindInfo& kind = *kinds.front();
  lane.group = kind.group;
  lane.resource = kind.resource;
  if (kind.namespaced && namespaces.size() != 1) return lane;
  if (kind.namespaced) lane.ns = namespaces.front();
  if (names.size() == 1) lane.name = names.front();
  return lane;
}

Status EventFilter::check_paths(const schema::Registry& all) const {
  for (const std::string& path : changed) {
    std::optional<UnknownField> best = UnknownField();
    for (const schema::KindInfo* kind : kinds.empty() ? all.kinds() : kinds) {
      auto unknown = unknown_field(kind->type, path);
      bool better =
          !unknown || unknown->at > best->at || (unknown->at == best->at && best->nearest.empty());
      if (better) best = unknown;
      if (!best) break;
    }
    if (!best) continue;
    return Error(Code::kBadRequest, fmt::format("there is no field \"{}\" in \"{}\"{}", best->name,
                                                path, did_you_mean(best->nearest)));
  }
  return {};
}

Result<EventFilter::Only> parse_only(std::string_view word) {
  if (word == "created") return EventFilter::Only::kCreated;
  if (word == "deleted") return EventFilter::Only::kDeleted;
  if (word == "spec") return EventFilter::Only::kSpec;
  if (word == "status") return EventFilter::Only::kStatus;
  return Error(Code::kBadRequest,
               "\"" + std::string(word) + "\" is not one of created, deleted, spec, status");
}

}  // namespace kubus::kit
