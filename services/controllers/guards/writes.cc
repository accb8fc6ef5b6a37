#include "services/controllers/guards/writes.h"

#include <algorithm>
#include <boost/json.hpp>
#include <ratio>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/guards/text.h"
#include "services/history/inquiry/transaction.h"

namespace kubus::controllers::guard {
namespace {

constexpr std::string_view kRestartManager = "kubus-guard";

// The patches of an undo require a uid, or restore more than the template.
bool is_restart(const wire::OperationT& operation) {
  constexpr std::string_view kStart = R"({"spec":{"template":{"metadata":{"annotations":)";
  return operation.verb == wire::Verb::Patch && operation.precondition_uid.empty() &&
         as_text(ByteView(operation.patch)).starts_with(kStart);
}

wire::RequestT restart_request(const Command& command, const std::vector<ObjectKey>& workloads,
                               int64_t now_ns) {
  wire::RequestT all;
  all.atomic = true;
  for (const ObjectKey& key : workloads) {
    wire::RequestT one = kit::merge_patch_request(
        key, boost::json::serialize(verdict::restart_patch(now_ns)), {.return_object = false});
    auto change = std::ranges::find(command.changes, *command.watched.at(key).configuration.begin(),
                                    verdict::key_of_change);
    one.operations[0]->cause = kit::written({.revisions = {change->revision()}});
    all.operations.push_back(std::move(one.operations[0]));
  }
  return all;
}

void hold_canary(const StoredGuard& stored, const ObjectKey& key, Revision revision,
                 GuardStatus* status) {
  const Guard& guard = stored.guard;
  auto deployment = inquiry::read_object(stored.cluster, key);
  if (key.ns == guard.key.ns && deployment && deployment->field("spec.strategy.type") != "Recreate")
    return add_entry(guard.entry_for(key, revision), &status->held);
  add_entry(
      guard.entry_for(key, revision, "no canary is held with Recreate, or in another namespace"),
      &status->left);
}

}  // namespace

bool is_outdated(const Error& error) {
  return error.code == Code::kConflict || error.code == Code::kNotFound ||
         error.code == Code::kAlreadyExists;
}

bool is_passing(const Error& error) {
  return error.code == Code::kTimeout || error.code == Code::kUnavailable ||
         error.code == Code::kTooManyRequests;
}

Result<kit::Answer> WriterSource::call(wire::RequestT request) {
  // The undo's manager would give the field to those who apply, and their next apply would
  // remove it and restart the workload again.
  for (const auto& operation : request.operations) {
    if (is_restart(*operation)) operation->field_manager = kRestartManager;
  }
  return DelegatedSource::call(std::move(request));
}

bool Command::has_created(const ObjectKey& key) const {
  auto change = std::ranges::find(changes, key, verdict::key_of_change);
  return change != changes.end() && (*change)->type() == wire::EventType::Added;
}

int64_t StoredGuard::now() const {
  return cluster.now_ns() / std::nano::den;
}

std::unique_ptr<wire::OperationT> StoredGuard::operation_for(const GuardStatus& next) const {
  // A flaw in the status must not prevent a revert.
  (void)is_valid_step(log, guard.status, next);
  wire::RequestT request =
      kit::merge_patch_request(guard.key, boost::json::serialize(patch_of(next)),
                               {.subresource = "status",
                                .uid = std::string(guard.object.uid()),
                                .revision = revision,
                                .return_object = false});
  // Neither must a store that lacks a field during an upgrade.
  request.operations[0]->field_validation = wire::FieldValidation::Ignore;
  return std::move(request.operations[0]);
}

Status StoredGuard::write(const GuardStatus& next, wire::RequestT changes) {
  const size_t count = changes.operations.size();
  if (count == 0 && next == guard.status) return {};
  changes.atomic = true;
  changes.operations.push_back(operation_for(next));
  auto answer = (count == 0 ? cluster : writer).call(std::move(changes));
  if (!answer) return answer.error();
  revision = Revision(answer->outcome(count).revision());
  guard.status = next;
  return {};
}

Status begin_watch(const Command& command, StoredGuard* stored) {
  const Guard& guard = stored->guard;
  GuardStatus status = guard.status;
  status.state = State::kWatching;
  if (guard.watch_until == 0) {
    status.wait_for(Wait::kConfirmation, text::kAwaitsConfirmation);
    return stored->write(status);
  }
  status.wait_for(Wait::kTime, std::string(guards::kWatches));
  std::vector<ObjectKey> restarts;
  for (const auto& [key, watched] : command.watched) {
    if (key.kind->confidential) continue;
    add_entry(guard.entry_for(key, watched.revision), &status.watched);
    // Each run of a Job reads the configuration. Another tool decides itself when to restart.
    if (!guard.release && !watched.configuration.empty() && !watched.gets_new_pods &&
        key.kind->group != "batch")
      restarts.push_back(key);
  }
  for (const std::string& resource : command.unlisted)
    add_entry({.note = fmt::format("its writer may not list {}, so they aren't watched", resource)},
              &status.left);
  if (Status s = drop_impossible_restarts(command, stored, &restarts, &status.left); !s) return s;
  for (const auto& [key, watched] : command.watched) {
    const bool is_restarted = std::ranges::count(restarts, key) > 0;
    if (is_restarted) add_entry(guard.entry_for(key, watched.revision), &status.restarted);
    if (guard.canary && key.kind->builtin_resource() == "deployments" &&
        (watched.gets_new_pods || is_restarted) && !command.has_created(key))
      hold_canary(*stored, key, watched.revision, &status);
  }
  return stored->write(status, restart_request(command, restarts, stored->cluster.now_ns()));
}

Status drop_impossible_restarts(const Command& command, StoredGuard* stored,
                                std::vector<ObjectKey>* restarts, std::vector<Entry>* left) {
  constexpr size_t kMaxRestarts = 500;  // they share one request
  constexpr int64_t kMaxWaitSeconds = 30;
  const Guard& guard = stored->guard;
  auto leave = [&](size_t index, const char* why) {
    auto at = restarts->begin() + static_cast<ptrdiff_t>(index);
    if (why != nullptr)
      add_entry(guard.entry_for(*at, command.watched.at(*at).revision, why), left);
    restarts->erase(at);
  };
  for (size_t i = restarts->size(); i-- > 0;) {
    if (!verdict::can_restart(*(*restarts)[i].kind) || i >= kMaxRestarts)
      leave(i, "it can't be restarted with the configuration");
  }
  while (!restarts->empty()) {
    wire::RequestT request = restart_request(command, *restarts, stored->cluster.now_ns());
    request.dry_run = true;
    std::optional<size_t> refused;
    auto tried = inquiry::send_in_order(stored->writer, std::move(request), &refused);
    if (tried) break;
    Code code = tried.error().code;
    // A webhook that fails may recover, and would delay each of the restarts.
    bool waits =
        guard.status.state != State::kPending || stored->now() < guard.created + kMaxWaitSeconds;
    if (!refused || is_passing(tried.error()) || (code == Code::kInternal && waits))
      return tried.error();
    leave(*refused, code == Code::kNotFound ? nullptr : "its restart was refused");
    while (code == Code::kInternal && !restarts->empty()) leave(0, "its restart was refused");
  }
  return {};
}

}  // namespace kubus::controllers::guard
