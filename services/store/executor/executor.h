// The only writer. Each turn runs waiting requests one after another against the latest state, and
// hands their changes to the journal as one batch; the next turn runs while that batch syncs.
// Answers to writes leave once everything that they may have seen is durable, before the events.
// Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "services/store/admission/catalog.h"
#include "services/store/executor/event_share.h"
#include "services/store/executor/refusals.h"
#include "services/store/intake/queues.h"
#include "services/store/operation/scope.h"
#include "services/store/operation/side_work.h"
#include "services/store/reads/bulk_reads.h"
#include "services/store/reads/list_reads.h"
#include "services/store/reads/outline_keeper.h"

namespace kubus::store {

struct ExecutorOptions {
  // A turn ends after this many requests or this long, so that the store hears about new requests
  // soon and the next one can be a person's.
  size_t turn_requests = 1024;
  bus::Duration turn_time = std::chrono::milliseconds(5);
  size_t turn_answer_bytes = 8 << 20;
  size_t batch_bytes = 4 << 20;
  // How long requests wait for a revision that the store has not reached, and how many may.
  bus::Duration revision_wait = std::chrono::seconds(3);
  size_t max_parked = 1024;
  // How long answers to refused writes are remembered, and how much of them.
  bus::Duration remember_refusals = std::chrono::minutes(10);
  size_t refusal_bytes = 16 << 20;
  // Whether the outline follows the history before anybody asks for it.
  bool outline_ahead = false;
};

struct ExecutorStats {
  uint64_t turns = 0, batches = 0, reads = 0, writes = 0;
  uint64_t late = 0, repeated = 0, fenced = 0, refused = 0, lost_batches = 0;
  uint64_t reads_held = 0;  // large history reads that waited
  uint64_t events = 0, unpublished = 0;
  uint64_t run_ns = 0;  // the loop's time in turns
};

// What a store does. A single one always leads.
enum class Duty : uint8_t {
  kLead,
  kFollow,     // answers only the reads that the leader passes on
  kNoMajority  // answers only the reads of people and of the majority's alarm, with a warning
};

class Executor {
 public:
  Executor(Environment environment, const bus::Subjects& subjects, FairQueues& queues,
           Replier& replier, ExecutorOptions options);
  Executor(const Executor&) = delete;

  // Schedules a turn.
  void wake();

  // Drops the requests that wait; their clients repeat them. Call before State::follow(), and after
  // State::lead().
  void set_duty(Duty duty);
  // A leader runs no turn after this time: another one might exist.
  void set_lease(bus::Instant until);
  bool has_lease() const { return env_.ports.clock.now() < lease_; }
  // `f` gets the administrator's reads of the history, and returns true if it passes one on.
  void on_history_read(std::function<bool(const Incoming&)> f) { pass_on_ = std::move(f); }
  void set_members_behind(std::function<std::vector<std::string>()> f) {
    env_.members_behind = std::move(f);
  }
  void set_members_outdated(std::function<std::vector<std::string>(uint32_t format)> f) {
    env_.members_outdated = std::move(f);
  }
  void set_authority(const std::string& certificates, const std::string& key) {
    env_.cluster_ca = certificates;
    env_.cluster_ca_key = key;
  }
  // `f` gets each batch of this leader, after its events were published.
  void on_published(std::function<void(const Committed&)> f) { on_published_ = std::move(f); }
  // Keeps caches and refusals in step with the leader.
  Following following();

  const Brake& brake() const { return env_.brake; }
  const ExecutorStats& stats() const { return stats_; }
  const AskerStats& admission_stats() const { return admission_.asker_stats(); }
  const WebhookCalls& webhook_calls() const { return admission_.calls(); }

 private:
  struct Answer {
    std::string to;
    ReplyData reply;
  };
  // What waits for the batch of a turn.
  struct Turn {
    std::vector<Answer> answers;
    std::vector<std::string> refused;  // keys of the requests that it added to `refusals_`
    Revision seen;                     // the last revision that its requests may have read
  };
  struct Parked {
    Incoming incoming;
    Revision needed;
    bus::Instant until;
  };

  void turn();
  Which choice(bus::Instant now) const;
  void run_queued(bus::Instant began);
  void run_parked();
  void run_bulk_reads();

  // ---- waiting.cc ----

  // Runs a request that may need admission or a worker. nullopt: it waits, and was taken.
  std::optional<ReplyData> run_or_wait(Incoming* incoming, const std::string& key);
  // Gives the request its Reviews, if anybody takes part in admission.
  void begin_reviews(Incoming* incoming, const std::string& key);
  // Call when something has arrived for a waiting request. It runs again once nothing is missing.
  void resume(const std::string& key);
  void run_resumed();
  // The gateway sends a write again with the conversion of its result. These keep its reviews for
  // that request, so that the webhooks are called once and their changes are the same.
  void keep_reviews(const Incoming& incoming, const ReplyData& reply);
  std::shared_ptr<Reviews> kept_reviews(const Incoming& incoming);
  // Returns whether the request repeats one that waits, and tells its client so.
  bool repeats_waiting(const Incoming& incoming, const std::string& key);

  // ---- executor.cc ----

  // These return false if the request must run in the next turn.
  bool run(Incoming incoming);
  bool run_request(Incoming incoming);
  bool run_delegated(Incoming incoming, const ObjectKey& delegator);
  bool run_write(Incoming incoming);
  void run_connects(Incoming incoming);
  void run_read(const Incoming& incoming);
  // Returns true if this store doesn't run the request.
  bool is_for_another(const Incoming& incoming);
  bool refuse_if_late(const Incoming& incoming);
  void park(Incoming incoming, Revision needed);
  void answer(const std::string& to, ReplyData reply);
  // Returns nullopt, and changes nothing, if the request must wait. Only writes and connects do.
  std::optional<ReplyData> run_operations(const Incoming& incoming);
  // Fills the reply. Returns whether the request must wait.
  bool run_each(const Incoming& incoming, ReplyData* reply);
  Step run_operation(const Incoming& incoming, const wire::Operation& op, const Origin& origin,
                     OutcomeData* out);
  void undo_all(const wire::Request& request, size_t failed, ReplyData* reply);
  ReplyData recall(const Incoming& incoming, const PastRequest& past);
  ReplyData recall(const Incoming& incoming, const Refusals::Told& told);
  // Completes the outcome of a repeated operation, with the object only if it fits into `room`.
  void show_again(const Incoming& incoming, const wire::Operation& op, size_t* room,
                  OutcomeData* out);
  Status check_fence(const wire::Request& request);
  void commit();
  void on_committed(Result<Committed> committed, Turn* turn);
  void publish(const Committed& committed);

  Environment env_;
  const bus::Subjects& subjects_;
  FairQueues& queues_;
  Replier& replier_;
  ExecutorOptions options_;
  std::optional<Transaction> tx_;  // of this turn, from its first write on
  Turn turn_;
  std::unordered_set<std::string> ids_;  // of the writes of this turn
  size_t answer_bytes_ = 0;
  Refusals refusals_;
  std::vector<Parked> parked_;
  BulkReads bulk_reads_;
  EventShare event_share_;
  ListReads list_reads_;
  OutlineKeeper outline_;
  SideWork side_work_;
  AdmissionCatalog admission_{env_.ports, subjects_};
  std::unordered_map<std::string, Incoming> waiting_;  // for admission or a worker, by key
  std::vector<std::string> resumed_;                   // keys of `waiting_`
  struct KeptReviews {
    std::shared_ptr<Reviews> reviews;
    std::unique_ptr<bus::Timer> expiry;
  };
  std::unordered_map<std::string, KeptReviews> converting_;
  std::unique_ptr<bus::Timer> turn_timer_, parked_timer_, events_timer_;
  bool awake_ = false;
  Duty duty_ = Duty::kLead;
  bus::Instant lease_{INT64_MAX};
  std::function<bool(const Incoming&)> pass_on_;
  std::function<void(const Committed&)> on_published_;
  ExecutorStats stats_;
};

}  // namespace kubus::store
