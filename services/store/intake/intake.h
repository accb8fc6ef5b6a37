// Takes requests from the bus, refuses those that their sender may not make, and queues the rest.
// Loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "bus/ports/ports.h"
#include "services/store/intake/queues.h"
#include "services/store/replies/replies.h"

namespace kubus::store {

struct IntakeStats {
  uint64_t taken = 0;
  uint64_t forged = 0;     // dropped: the reply subject is not the actor's
  uint64_t malformed = 0;  // malformed subject or FlatBuffer
  uint64_t refused = 0;    // with an error
  uint64_t busy = 0;       // refused for now: too much is waiting
};

class Intake {
 public:
  // `wake` is called when a request is queued.
  Intake(bus::Ports ports, const bus::Subjects& subjects, Replier& replier, QueueLimits limits,
         std::function<bool(std::string_view actor)> may_impersonate, std::function<void()> wake);
  Intake(const Intake&) = delete;

  // Sets a callback for requests that their sender may not make at all.
  void on_forbidden(std::function<void(const Incoming&, const Error&)> f) {
    on_forbidden_ = std::move(f);
  }
  // `f` returns whether a request may have run, here or on another member. If there is no room for
  // such a request it is dropped, because a refusal would say that it didn't; its client repeats
  // it.
  void on_busy(std::function<bool(std::string_view actor, std::string_view id)> f) {
    may_have_run_ = std::move(f);
  }
  // Starts taking requests.
  void listen();
  void silence() { subscription_.reset(); }
  // Queues a request of the store itself, which gets no answer. Returns false if there is no room.
  bool push_own(Payload request);
  // Takes a request as if it had come from the bus.
  void on_message(const bus::Message& message);
  FairQueues& queues() { return queues_; }
  const IntakeStats& stats() const { return stats_; }

 private:
  bus::Duration time_left(const wire::Request& request) const;
  Status check(const wire::Request& request, const bus::ApiSubject& subject) const;
  void refuse(const bus::Message& message, std::string id, Error error);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  Replier& replier_;
  FairQueues queues_;
  std::function<bool(std::string_view)> may_impersonate_;
  std::function<void()> wake_;
  std::function<void(const Incoming&, const Error&)> on_forbidden_;
  std::function<bool(std::string_view, std::string_view)> may_have_run_;
  IntakeStats stats_;
  std::unique_ptr<bus::Subscription> subscription_;
};

}  // namespace kubus::store
