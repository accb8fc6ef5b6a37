// What Subscriptions report about an event, in whichever format. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/history/inquiry/fields.h"
#include "services/history/inquiry/sentence.h"

namespace kubus::bridge {

using inquiry::Sentence;

// These lead to the command in a message about a Problem.
inline constexpr std::string_view kDetailsWords = ". Details: ";

struct Message {
  enum class Type : uint8_t { kCreated, kChanged, kDeleted, kOpened, kResolved, kLost, kTest };

  Type type = Type::kTest;
  std::string id;  // the same in repetitions
  Revision revision;
  int64_t time_ns = 0;
  bool warning = false;
  std::string cluster;
  std::string kind, ns, name;  // for a Problem or an Event, of the object that it is about
  std::string api_version;     // of that object; only for a Problem or an Event
  std::string who;
  Sentence sentence;
  // Without values for confidential kinds; without old values if the history no longer has them.
  std::vector<inquiry::FieldChange> changes;
  std::string reason, impact, command;                               // `command` shows more
  int64_t start_ns = 0;                                              // of a Problem
  std::string dashboard, link;                                       // set by add_link()
  std::optional<kit::EventView> event;                               // not for kLost and kTest
  subscriptions::Ending ending = subscriptions::Ending::kRecovered;  // only for kResolved
  subscriptions::Lull lull = subscriptions::Lull::kNone;
  bool opens = false;     // the event has created its Problem
  bool critical = false;  // only with spec.explain or TargetContext::escalates

  // Only for a Problem, and only with spec.explain.
  boost::json::object opening;  // the labels reason and severity with which it opened
  boost::json::object cause;
  std::string way_back;
};

// `before`: the version that a modification replaced, if known. Changes of `preferred` paths come
// first.
Message message_of(const kit::EventView& event, const Object& before, const std::string& cluster,
                   const std::vector<std::string>& preferred = {});
// `cloudevent` is an encoded cloudevents::Loss.
Message loss_message(std::string_view cloudevent, const std::string& cluster);
Message test_message(const std::string& cluster, const std::string& ns, const std::string& name,
                     int64_t now_ns);

// Returns a revision at which the state showed the fault of a deleted Problem.
uint64_t last_open_revision(const kit::EventView& deletion);
// Returns whether the Problem is critical, or has been since it opened.
bool is_critical(const Object& problem);
// Appends the applications of `pods`, which are those of a lost node.
void add_applications(const std::vector<Object>& pods, Message* message);

bool is_of_problem(const Message& message);
// Returns a text that identifies the object which the message is about.
std::string subject_of(const Message& message);
// Returns "deployment/web", with the group if the kind is custom.
std::string typed_name_of(std::string_view api_version, std::string_view kind,
                          std::string_view name);
// Returns "created", "changed", "deleted", "opened", "resolved", "lost" or "test".
const char* name_of(Message::Type type);
// Returns the values for templates, except the object and its labels. Empty members are omitted.
boost::json::object json_of(const Message& message);

}  // namespace kubus::bridge
