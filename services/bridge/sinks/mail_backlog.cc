#include "services/bridge/sinks/mail_backlog.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace kubus::bridge {
namespace {

constexpr bus::Duration kMinMailRetry = std::chrono::seconds(2);
constexpr bus::Duration kMaxMailRetry = std::chrono::minutes(5);
constexpr size_t kMaxRetriedMessages = 100;

// Servers use 552 for a full mailbox, and RFC 5321 has clients treat it as temporary.
bool refuses_for_good(int reply) {
  constexpr int kStorageExceeded = 552;
  return reply / 100 == 5 && reply != kStorageExceeded;
}

// An e-mail shows only the sentence, and the object can be large.
std::shared_ptr<const Message> without_object(Message message) {
  message.event.reset();
  message.changes.clear();
  return std::make_shared<const Message>(std::move(message));
}

// It keeps the revision of `first`, so a restart still repeats what the history has.
std::shared_ptr<const Message> gap_from(const Message& first) {
  Message gap{.type = Message::Type::kLost, .id = first.id, .revision = first.revision};
  gap.time_ns = first.time_ns;
  gap.warning = true;
  gap.cluster = first.cluster;
  gap.sentence.words(fmt::format(
      "Messages from revision {} on are missing here: the mail server deferred them for too long",
      first.revision.value()));
  return std::make_shared<const Message>(std::move(gap));
}

}  // namespace

std::string recipient_trouble(size_t recipient, int reply) {
  if (reply / 100 == 2) return "";
  return fmt::format("the mail server {} recipient number {} ({})",
                     refuses_for_good(reply) ? "refuses" : "defers", recipient + 1, reply);
}

std::vector<size_t> MailBacklog::up_to_date() const {
  std::vector<size_t> out;
  for (size_t i = 0; i < recipients_.size(); ++i) {
    if (recipients_[i].waiting.empty()) out.push_back(i);
  }
  return out;
}

void MailBacklog::add(Messages messages, const Replies& replies, bus::Instant now) {
  for (const auto& [index, reply] : replies) {
    Recipient& recipient = recipients_.at(index);
    recipient.reply = reply;
    recipient.deferred_at = now;
    recipient.retry_at = now + kMinMailRetry;
  }
  std::vector<std::shared_ptr<const Message>> kept;
  for (Recipient& recipient : recipients_) {
    auto& waiting = recipient.waiting;
    if (waiting.empty() && (recipient.reply / 100 == 2 || refuses_for_good(recipient.reply)))
      continue;
    while (kept.size() < messages.size()) kept.push_back(without_object(messages[kept.size()]));
    waiting.insert(waiting.end(), kept.begin(), kept.end());
    if (waiting.size() <= kMaxWaiting) continue;
    const auto dropped_end = waiting.end() - (kMaxWaiting - 1);
    const auto first =
        std::ranges::min_element(waiting.begin(), dropped_end, {}, &Message::revision);
    auto gap = gap_from(**first);
    waiting.erase(waiting.begin(), dropped_end);
    waiting.push_front(std::move(gap));
  }
}

std::optional<size_t> MailBacklog::take_due(bus::Instant now) {
  const auto due = next_due();
  if (!due || *due > now) return std::nullopt;
  const auto recipient = std::ranges::find_if(
      recipients_, [&](const Recipient& r) { return !r.waiting.empty() && r.retry_at == *due; });
  // Greylisting ends within minutes, and a mailbox can stay full for days.
  const bus::Duration age = now - recipient->deferred_at;
  recipient->retry_at = now + std::clamp(age / 10, kMinMailRetry, kMaxMailRetry);
  return recipient - recipients_.begin();
}

std::optional<bus::Instant> MailBacklog::next_due() const {
  std::optional<bus::Instant> out;
  for (const Recipient& recipient : recipients_) {
    if (!recipient.waiting.empty() && (!out || recipient.retry_at < *out)) out = recipient.retry_at;
  }
  return out;
}

std::vector<Message> MailBacklog::oldest(size_t recipient) const {
  std::vector<Message> out;
  for (const auto& message : recipients_[recipient].waiting) {
    if (out.size() == kMaxRetriedMessages) break;
    out.push_back(*message);
  }
  return out;
}

void MailBacklog::end_retry(size_t index, size_t taken, std::optional<int> reply,
                            bus::Instant now) {
  Recipient& recipient = recipients_[index];
  // If the recipient is accepted and the e-mail isn't, the status keeps the earlier reply.
  if (reply && (*reply / 100 != 2 || taken > 0)) recipient.reply = *reply;
  if (refuses_for_good(recipient.reply)) return recipient.waiting.clear();
  if (taken == 0) return;
  recipient.waiting.erase(recipient.waiting.begin(),
                          recipient.waiting.begin() + static_cast<ptrdiff_t>(taken));
  recipient.retry_at = now + kMinMailRetry;
}

void MailBacklog::note_accepted(size_t recipient, bus::Instant now) {
  recipients_[recipient].reply = kAccepted;
  recipients_[recipient].retry_at = now;
}

std::optional<Revision> MailBacklog::first_held() const {
  std::optional<Revision> out;
  for (const Recipient& recipient : recipients_) {
    // Grouping releases messages out of the order of their revisions.
    for (const auto& message : recipient.waiting) {
      if (message->revision && (!out || message->revision < *out)) out = message->revision;
    }
  }
  return out;
}

std::string MailBacklog::trouble(bus::Instant now, bus::Duration grace) const {
  for (size_t i = 0; i < recipients_.size(); ++i) {
    const Recipient& recipient = recipients_[i];
    if (!refuses_for_good(recipient.reply) && now - recipient.deferred_at < grace) continue;
    if (std::string text = recipient_trouble(i, recipient.reply); !text.empty()) return text;
  }
  return "";
}

}  // namespace kubus::bridge
