#include "services/bridge/sinks/links.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::bridge {
namespace {

constexpr size_t kMaxLinkedNameBytes = 253;

std::string path_segment(std::string_view text) {
  std::string out;
  for (char c : text) {
    if (consists_of_alnum_and("-.", {&c, 1}))
      out += c;
    else
      out += fmt::format("%{:02X}", static_cast<uint8_t>(c));
  }
  return out;
}

// Browsers resolve "." and "..", even if they are escaped.
bool can_be_linked(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && name.size() <= kMaxLinkedNameBytes;
}

std::string view_of(const schema::KindInfo& kind, std::string_view ns, std::string_view name) {
  return fmt::format("{}/{}/{}/{}", diagnosis::is_workload(kind) ? "workload" : "object",
                     kind.qualified_resource(),
                     kind.namespaced && !ns.empty() ? path_segment(ns) : "_", path_segment(name));
}

// What has ended is shown while it still existed.
uint64_t moment_of(const Message& m, const kit::EventView& event) {
  if (m.type == Message::Type::kResolved && event->previous_object() != 0)
    return last_open_revision(event);
  return m.revision.value() - (event->type() == wire::EventType::Deleted ? 1 : 0);
}

std::string view_of(const Message& m, const schema::Registry& kinds) {
  if (m.type == Message::Type::kTest) return view_of(subscriptions::kind(), m.ns, m.name);
  if (!m.event) return "";
  const kit::EventView& event = *m.event;
  // The writer of an Event chooses what it is about, which needn't be an object.
  const schema::KindInfo* about = kinds.by_api_version(m.api_version, m.kind);
  std::string_view own_name = text_of(event->name());
  std::string view = "events";
  if (about != nullptr && can_be_linked(m.name))
    view = view_of(*about, m.ns, m.name);
  else if (event.kind() != nullptr && can_be_linked(own_name))
    view = view_of(*event.kind(), m.ns, own_name);
  return fmt::format("{}?at={}", view, moment_of(m, event));
}

}  // namespace

void add_link(const std::string& dashboard, const schema::Registry& kinds, Message* message) {
  if (dashboard.empty()) return;
  message->dashboard = dashboard;
  message->link = dashboard + view_of(*message, kinds);
}

std::string link_between(const Message& first, const Message& last) {
  if (last.dashboard.empty()) return "";
  return fmt::format("{}diff?from={}&at={}", last.dashboard,
                     std::max<uint64_t>(first.revision.value(), 2) - 1, last.revision.value());
}

}  // namespace kubus::bridge
