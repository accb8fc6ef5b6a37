// Decides when people get which message. Each subject has an Incident; this class makes those of an
// application, or of a machine's loss, one conversation. Pure; times are Unix seconds.
//
// Invariant: grouping delays no outage of a workload beyond 100 seconds from its start, unless that
// has passed already, and no end of a reported failure beyond kCalmSeconds.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/bridge/sinks/incident_memory.h"
#include "services/bridge/sinks/message.h"

namespace kubus::bridge {

class Incidents {
 public:
  struct Report {
    Message message;
    std::string subject = {};  // "" if it isn't about a Problem
    News news = News::kProblem;
  };
  // Whether visitors of that namespace get errors right now. May be empty.
  using FailingSites = std::function<bool(const std::string& ns)>;

  // Continues the conversation of an earlier sender, whose events may arrive again. `salt` is the
  // same for all senders of a Subscription.
  Incidents(IncidentMemory memory, std::string salt, FailingSites has_failing_site, int64_t now);

  // Takes the messages in the order of their revisions.
  void add(Message message, int64_t now);
  // Holds the message about a subject, as from subject_of(), until then.
  void postpone(const std::string& subject, int64_t until);
  // Drops what is no longer needed.
  void prune(int64_t now);
  // Returns what is to be sent now. Nothing counts as reported before note_sent().
  std::vector<Report> due(int64_t now) const;
  // Whether no event has outdated the report since due() returned it.
  bool is_current(const Report& report) const;
  void note_sent(const Report& report, int64_t now);
  // Returns when due() may have something; nullopt if nothing is held back.
  std::optional<int64_t> next_due(int64_t now) const;
  // Returns the first revision that a new sender must read again.
  std::optional<Revision> first_held() const;
  const IncidentMemory& memory() const { return memory_; }

 private:
  struct Latest {
    Message message;
    int64_t not_before = 0;
  };
  struct Scheduled {
    const std::string* subject;
    Incident::Next own;
    int64_t due;
  };
  struct Group;

  void add_problem(Message message, int64_t now);
  void join_group(const Message& message, int64_t time, Remembered* one) const;
  bool is_echo(const Remembered& one) const;
  void report_gap(int64_t now);
  std::map<std::string, Group> groups() const;
  bool visitors_fail(const std::string& subject) const;
  std::vector<Scheduled> schedule(int64_t now) const;
  Report report_for(const std::string& subject, News news) const;

  IncidentMemory memory_;
  std::string salt_;
  FailingSites has_failing_site_;
  int64_t started_;
  Revision added_;                        // the last message
  std::map<std::string, Latest> latest_;  // by subject; a new sender has only those that it needs
  std::vector<Message> ready_;            // that wait for nothing but the target
};

}  // namespace kubus::bridge
