#include "services/store/guards/rights.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <set>
#include <vector>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/test_requests/test_requests.h"
#include "services/store/errors/errors.h"
#include "services/store/guards/standing.h"
#include "services/store/kinds/kinds.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

constexpr uint64_t kMaxGuardsInNamespace = 1000;
constexpr ptrdiff_t kMaxRunningGuards = 50;  // in a namespace

Error guard_refused(const ObjectWrite& write, std::string_view why) {
  return kinds::forbidden(*write.kind, write.name, why);
}

bool awaits_confirmation(const json::object& status) {
  return status.contains("confirmBy") && !status.contains("confirmTime") &&
         !guards::has_ended(text_in(status, "state"));
}

// Returns why no revert could bring back a confirmed state; "" if it can.
std::string obstacle_to_revert(const std::vector<GuardedChange>& changes,
                               const std::vector<Object>& others, const View& view) {
  std::set<ObjectKey> changed;
  for (const auto& [key, reverse] : changes) {
    if (*key.kind == guards::kind()) return "its request writes another Guard";
    changed.insert(key);
    std::string_view resource = key.kind->builtin_resource();
    Stored now = view.find(key);
    if (reverse != wire::Verb::Patch || !now || (resource != "configmaps" && resource != "secrets"))
      continue;
    Payload record = view.event(now.revision);
    if (record.empty()) continue;
    auto paths = strings_of(flatbuffers::GetRoot<wire::Event>(record.data())->changed());
    if (std::ranges::count(paths, "immutable") > 0 &&
        flag_in(codec::to_value(*key.kind, now.bytes.view()), "immutable"))
      return fmt::format("{} becomes immutable, which can't be reverted", key.str());
  }
  // The older Guard would leave the object, and the newer one would restore an unconfirmed state.
  for (const Object& other : others) {
    json::value part = codec::part_to_value(other.kind(), other.bytes(), "status");
    const json::object& status = kinds::object_of(part);
    if (!awaits_confirmation(status)) continue;
    for (const GuardedChange& change : guarded_changes(revisions_in(status), view)) {
      if (!changed.contains(change.key)) continue;
      return fmt::format(
          "guard/{} still waits for the confirmation of a change of {}; confirm that, or wait for "
          "its revert",
          other.name(), change.key.str());
    }
  }
  return "";
}

// The controller orders test requests with its own rights.
Status admit_test_requests(const ObjectWrite& write, const Authorizer& authorizer,
                           const View& view) {
  auto plan = test_requests::plan_from(value_in(object_in(write.now, "spec"), "testRequests"));
  for (const auto& right : test_requests::rights_for(test_requests::order_of("", plan))) {
    Access access{.actor = write.actor,
                  .identity = write.identity,
                  .verb = right.subresource.empty() ? wire::Verb::List : wire::Verb::Create,
                  .kind = right.kind,
                  .ns = write.ns,
                  .subresource = right.subresource};
    if (!authorizer.authorize(access, view)) return guard_refused(write, right.refusal());
  }
  return {};
}

Status admit_new_guard(const DelegatorWrite& guard, const Authorizer& authorizer,
                       const Roles& roles, const View& view) {
  const ObjectWrite& write = guard.write;
  if (view.count(*write.kind, std::string(write.ns)) >= kMaxGuardsInNamespace) {
    return guard_refused(write, fmt::format("a namespace can have {} Guards; delete finished ones",
                                            kMaxGuardsInNamespace));
  }
  auto runs = [](const Object& other) {
    return !guards::has_ended(other.field("status.state").value_or(""));
  };
  std::vector<Object> others = stored_objects(*write.kind, write.ns, view);
  if (std::ranges::count_if(others, runs) >= kMaxRunningGuards)
    return guard_refused(write, fmt::format("{} Guards run in this namespace", kMaxRunningGuards));
  if (Status st = admit_test_requests(write, authorizer, view); !st) return st;
  json::object status{{"writer", recorded_writer(write, view)}, {"state", guards::kPending}};
  if (object_in(write.now, "spec").contains("release")) {
    if (Status st = admit_guarded_release(guard, &status, authorizer, roles, view); !st) return st;
  } else {
    if (Revision last(write.revision.value() - 1); guard.request_start <= last) {
      status["firstRevision"] = guard.request_start.value();
      status["lastRevision"] = last.value();
    }
    const std::string obstacle =
        obstacle_to_revert(guarded_changes(revisions_in(status), view), others, view);
    if (!obstacle.empty()) return guard_refused(write, obstacle);
  }
  const Delegation writer({write.kind, std::string(write.ns), std::string(write.name)},
                          object_in(write.now, "spec"), status, roles, view);
  if (Status st = writer.check_revert(authorizer, roles, view); !st) {
    return guard_refused(
        write, fmt::format("its writer couldn't revert the changes: {}", st.error().message));
  }
  // The current second has begun, so it doesn't count.
  for (auto [length, end] :
       {std::pair("watchSeconds", "watchUntil"), std::pair("confirmSeconds", "confirmBy")}) {
    if (int64_t seconds = number_in(object_in(write.now, "spec"), length); seconds > 0)
      status[end] = codec::format_time(guard.now_seconds + 1 + seconds);
  }
  write.now.get_object()["status"] = std::move(status);
  return {};
}

std::string_view confirmation_in(const json::value& guard) {
  return text_in(object_in(object_in(guard, "metadata"), "annotations"),
                 guards::kConfirmedAnnotation);
}

// A confirmation proves that the writer still has access, so nobody else can give it.
Status admit_confirmation(const DelegatorWrite& guard, const json::object& status, bool by_writer) {
  const ObjectWrite& write = guard.write;
  if (!by_writer) {
    return guard_refused(write, fmt::format("only its writer \"{}\" can confirm it",
                                            text_in(object_in(status, "writer"), "name")));
  }
  if (status.contains("confirmTime")) return {};
  auto deadline = codec::parse_time(text_in(status, "confirmBy"));
  if (!deadline) return conflict(*write.kind, write.name, "it needs no confirmation");
  std::string_view state = text_in(status, "state");
  if (state == guards::kReverting || guards::has_ended(state) || guard.now_seconds >= *deadline)
    return conflict(*write.kind, write.name, "it is too late to confirm it");
  make_object(write.now.get_object(), "status")["confirmTime"] =
      codec::format_time(guard.now_seconds);
  return {};
}

}  // namespace

Status admit_guard(const DelegatorWrite& guard, const Authorizer& authorizer, const Roles& roles,
                   const View& view) {
  const ObjectWrite& write = guard.write;
  if (write.old.is_null()) return admit_new_guard(guard, authorizer, roles, view);
  if (write.actor == guards::kActor && write.identity == nullptr) return {};
  if (!guard.subresource.empty()) return guard_refused(write, "only the cluster writes its status");
  const json::object &status = object_in(write.old, "status"),
                     &writer = object_in(status, "writer");
  json::object caller = recorded_writer(write, view);
  bool by_writer = text_in(caller, "name") == text_in(writer, "name") &&
                   flag_in(caller, "actor") == flag_in(writer, "actor");
  std::string_view confirmation = guard.proposed ? confirmation_in(write.now) : "";
  if (!confirmation.empty() && confirmation != confirmation_in(write.old))
    return admit_confirmation(guard, status, by_writer);
  // The changes can lie outside of the Guard's namespace, whose users must not end their guard.
  Access everywhere{write.actor, write.identity, guard.verb, write.kind};
  if (by_writer || guards::has_ended(text_in(status, "state")) ||
      authorizer.authorize(everywhere, view))
    return {};
  return guard_refused(
      write, fmt::format("until it ends, only its writer \"{}\" and administrators of the cluster "
                         "can change or delete it",
                         text_in(writer, "name")));
}

}  // namespace kubus::store
