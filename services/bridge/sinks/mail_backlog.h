// The messages that wait for single recipients of e-mail, because the server has deferred these
// recipients and accepted others. A recipient is an index in MailAccount::to. Pure.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bus/ports/clock.h"
#include "schemas/lib/base/ids.h"
#include "services/bridge/sinks/formats.h"
#include "services/bridge/sinks/message.h"

namespace kubus::bridge {

// Returns a text for the status; "" if the SMTP reply accepts the recipient. It names the
// recipient by its place, because the mailboxes are part of the Secret.
std::string recipient_trouble(size_t recipient, int reply);

class MailBacklog {
 public:
  using Replies = std::map<size_t, int>;  // SMTP replies, by recipient

  // For each recipient. Beyond this, one message that reports the gap replaces the oldest ones.
  static constexpr size_t kMaxWaiting = 1000;

  explicit MailBacklog(size_t recipients) : recipients_(recipients) {}

  // Returns the recipients for which nothing waits. Only these may get a new message, which keeps
  // the order. The result is never empty.
  std::vector<size_t> up_to_date() const;
  // Keeps the messages of an accepted e-mail for the recipients that are deferred or behind.
  void add(Messages messages, const Replies& replies, bus::Instant now);

  // Returns a recipient whose retry is due, and schedules the retry after that one.
  std::optional<size_t> take_due(bus::Instant now);
  std::optional<bus::Instant> next_due() const;
  // Returns the recipient's oldest messages, up to the number that one e-mail shows in full.
  std::vector<Message> oldest(size_t recipient) const;
  // Removes the `taken` oldest messages, or all if `reply` refuses the recipient for good.
  void end_retry(size_t recipient, size_t taken, std::optional<int> reply, bus::Instant now);
  // Records that a sample has reached the recipient, and makes its retry due.
  void note_accepted(size_t recipient, bus::Instant now);

  std::optional<Revision> first_held() const;
  // Describes the first recipient that is refused, or deferred for at least `grace`; or "".
  std::string trouble(bus::Instant now, bus::Duration grace) const;

 private:
  static constexpr int kAccepted = 250;

  struct Recipient {
    int reply = kAccepted;  // the last one
    std::deque<std::shared_ptr<const Message>> waiting;
    bus::Instant deferred_at, retry_at;  // only while messages wait
  };

  std::vector<Recipient> recipients_;
};

}  // namespace kubus::bridge
