#include "services/history/inquiry/explanations.h"

#include <boost/json.hpp>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/member.h"
#include "services/history/inquiry/events.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;
using codec::member;

// "terminated, exit code 1, Error: no such file"
std::string state_text(const json::value& state) {
  if (!state.is_object() || state.as_object().empty()) return "";
  const auto& one = *state.as_object().begin();
  std::string out(one.key());
  const json::value* body = &one.value();
  if (const json::value* code = member(body, "exitCode"))
    out += ", exit code " + json::serialize(*code);
  else if (out == "terminated")
    out += ", exit code 0";
  if (const json::value* signal = member(body, "signal"))
    out += ", signal " + json::serialize(*signal);
  std::string reason = string_in(body, "reason"), message = string_in(body, "message");
  if (!reason.empty()) out += ", " + reason;
  if (!message.empty()) out += ": " + message;
  return out;
}

void add_containers(const json::value* status, const char* list, std::vector<std::string>* out) {
  for (const json::value& c : array_in(status, list)) {
    const json::value* state = member(&c, "state");
    std::string now = state ? state_text(*state) : "";
    if (now.empty()) continue;
    std::string line = "container " + string_in(&c, "name") + ": " + now;
    const json::value* last = member(&c, "lastState");
    if (std::string before = last ? state_text(*last) : ""; !before.empty())
      line += "; before that " + before;
    out->push_back(std::move(line));
  }
}

// Describes the conditions that have this status.
void add_conditions(const json::value* status, std::string_view type, std::string_view with,
                    std::vector<std::string>* out) {
  for (const json::value& c : array_in(status, "conditions")) {
    if (string_in(&c, "type") != type || string_in(&c, "status") != with) continue;
    std::string line =
        std::string(type) + " is " + std::string(with) + ": " + string_in(&c, "reason");
    std::string message = string_in(&c, "message");
    out->push_back(message.empty() ? line : line + ": " + message);
  }
}

std::vector<std::string> of_pod(const json::value& object) {
  std::vector<std::string> out;
  const json::value* status = member(&object, "status");
  std::string reason = string_in(status, "reason"), message = string_in(status, "message");
  if (!reason.empty())
    out.push_back("the Pod " + string_in(status, "phase") + ", " + reason + ": " + message);
  add_conditions(status, "PodScheduled", "False", &out);
  add_containers(status, "initContainerStatuses", &out);
  add_containers(status, "containerStatuses", &out);
  return out;
}

}  // namespace

std::vector<std::string> explanations_of(std::string_view resource, const json::value& object) {
  if (resource == "pods") return of_pod(object);
  std::vector<std::string> out;
  const json::value* status = member(&object, "status");
  if (resource == "events") {
    out.push_back(string_in(&object, "reason") + ": " + string_in(&object, "message"));
  } else if (resource == "deployments") {
    add_conditions(status, "Available", "False", &out);
    add_conditions(status, "Progressing", "False", &out);
  } else if (resource == "nodes") {
    add_conditions(status, "Ready", "False", &out);
    add_conditions(status, "Ready", "Unknown", &out);
  }
  return out;
}

std::vector<std::string> explanations_of(const kit::EventView& event) {
  const schema::KindInfo* kind = event.kind();
  if (kind == nullptr) return {};
  return explanations_of(kind->resource, value_of(event, true));
}

}  // namespace kubus::inquiry
