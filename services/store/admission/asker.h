// Asks admission subscribers over the bus and waits for their answers, beside other writes. Loop
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "services/store/admission/pass.h"
#include "services/store/intake/incoming.h"

namespace kubus::store {

struct AskerStats {
  uint64_t asked = 0, denied = 0, unanswered = 0, hostile = 0;
};

class Asker {
 public:
  // Called with a request once all answers are there.
  using Done = std::function<void(Incoming)>;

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

  Asker(bus::Ports ports, const bus::Subjects& subjects, Done done);
  Asker(const Asker&) = delete;

  // Returns false, and changes nothing, if too many questions are open.
  bool ask(Incoming* incoming, std::vector<Candidate>* candidates, int round);
  // Asks one subscriber, and calls `done` once.
  void ask_one(const Sender& sender, const Candidate& candidate, const Subscriber& subscriber,
               std::function<void(Answer)> done);
  const AskerStats& stats() const { return stats_; }

 private:
  // One request: its open questions and the answers so far.
  struct Round {
    Incoming incoming;
    std::shared_ptr<Verdicts> verdicts;
    std::vector<Candidate> candidates;
    // By candidate and subscriber: patches apply in order of name.
    std::map<std::pair<size_t, size_t>, std::string> patches;
    size_t open = 0;
  };
  struct Question {
    std::string subscriber;  // its title
    bool patchable;
    std::function<void(Answer)> done;
    std::unique_ptr<bus::Timer> timer;
  };

  void listen();
  void send(uint64_t round, size_t candidate, size_t subscriber);
  std::optional<Question> take(const std::string& id);
  void on_answer(const bus::Message& message);
  void on_timeout(const std::string& id, bool ignore, std::chrono::seconds timeout);
  void judged(uint64_t round, size_t candidate, size_t subscriber, Answer answer);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  Done done_;
  std::string reply_;  // the subject of all answers
  std::map<uint64_t, Round> rounds_;
  uint64_t next_ = 0;
  std::map<std::string, Question> questions_;
  std::map<std::string, size_t> open_;  // questions, by subscriber
  AskerStats stats_;
  std::unique_ptr<bus::Subscription> answers_;
};

}  // namespace kubus::store
