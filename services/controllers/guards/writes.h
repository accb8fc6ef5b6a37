// How a round writes: with the rights of the Guard's writer, and together with the Guard's status.
// Blocking.
#pragma once

#include <memory>
#include <vector>

#include "services/controllers/guards/state.h"
#include "services/controllers/rounds.h"
#include "services/history/verdict/watched.h"

namespace kubus::controllers::guard {

// Whether the objects have changed since the request was planned.
bool is_outdated(const Error& error);
// Whether the same request may succeed later, or has succeeded without an answer.
bool is_passing(const Error& error);

// Sends requests with the rights of a Guard's writer.
class WriterSource : public DelegatedSource {
 public:
  using DelegatedSource::DelegatedSource;
  Result<kit::Answer> call(wire::RequestT request) override;
};

// What a Guard covers.
struct Command {
  inquiry::Events changes;
  verdict::WatchList watched;
  std::set<std::string> unlisted;  // kinds of workloads that the writer may not list

  bool has_created(const ObjectKey& key) const;
};

// A Guard as the store has it. Each write requires that nobody else has changed it, so each
// decision depends on the state that the round has read.
struct StoredGuard {
  inquiry::Source& cluster;  // with the controllers' rights
  bus::Log& log;
  Guard guard;
  Revision revision = guard.object.revision();
  WriterSource writer{cluster, guard.key};

  int64_t now() const;  // in Unix seconds
  std::unique_ptr<wire::OperationT> operation_for(const GuardStatus& next) const;
  // Writes the status if it has news, in one transaction with the writer's `changes`.
  Status write(const GuardStatus& next, wire::RequestT changes = {});
};

// Ends the state Pending, and restarts the workloads that read changed configuration.
Status begin_watch(const Command& command, StoredGuard* stored);
// Moves the workloads that can't be restarted to `left`.
Status drop_impossible_restarts(const Command& command, StoredGuard* stored,
                                std::vector<ObjectKey>* restarts, std::vector<Entry>* left);

}  // namespace kubus::controllers::guard
