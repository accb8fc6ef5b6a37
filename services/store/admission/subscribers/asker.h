// Asks admission subscribers over the bus and waits for their answers, beside other writes. Loop
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "services/store/admission/subscribers/subscribers.h"

namespace kubus::wire {
struct Identity;
}

namespace kubus::store {

// A change that a request would make.
struct Candidate {
  std::string_view operation;  // "CREATE", …
  const schema::KindInfo* kind = nullptr;
  std::string ns, name, subresource;
  Buffer object, old;  // confidential kinds: metadata alone
  bool patchable = false;
};

struct AskerStats {
  uint64_t asked = 0, denied = 0, unanswered = 0, hostile = 0;
};

class Asker {
 public:
  static constexpr size_t kMaxWarnings = 16;

  // Who sent the request.
  struct Sender {
    std::string_view actor;
    const wire::Identity* identity;
    bool dry_run;
  };
  // One subscriber's answer; its failure policy decides about a missing one.
  struct Answer {
    std::optional<Error> denial;
    std::string patch;
    std::vector<std::string> warnings;
  };

  Asker(bus::Ports ports, const bus::Subjects& subjects) : ports_(ports), subjects_(subjects) {}
  Asker(const Asker&) = delete;

  // Whether the subscriber can get so many more questions.
  bool has_room(const Subscriber& subscriber, size_t questions) const;
  // Asks one subscriber, and calls `done` once.
  void ask(const Sender& sender, const Candidate& candidate, const Subscriber& subscriber,
           std::function<void(Answer)> done);
  const AskerStats& stats() const { return stats_; }

 private:
  struct Question {
    std::string subscriber;  // its title
    bool patchable;
    std::function<void(Answer)> done;
    std::unique_ptr<bus::Timer> timer;
  };

  void listen();
  std::optional<Question> take(const std::string& id);
  void on_answer(const bus::Message& message);
  void on_timeout(const std::string& id, bool ignore, std::chrono::seconds timeout);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  std::string reply_;  // the subject of all answers
  std::map<std::string, Question> questions_;
  std::map<std::string, size_t> open_;  // questions, by subscriber
  AskerStats stats_;
  std::unique_ptr<bus::Subscription> answers_;
};

}  // namespace kubus::store
