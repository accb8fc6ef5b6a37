#include "services/bridge/sinks/incidents.h"

#include <algorithm>
#include <array>

#include "schemas/lib/base/json_fields.h"
#include "services/history/diagnosis/finding.h"

namespace kubus::bridge {
namespace {

using subscriptions::Ending;

// A Problem that returns within this time flaps, until it stays away for as long.
constexpr bus::Duration kCalm = std::chrono::minutes(10);
// An outage of a flapping Problem is news if it lasts twice as long as any before, and at least
// this long. After half of kCalm it always is.
constexpr bus::Duration kLasting = std::chrono::seconds(50);
// For the events that are already on their way, as after a restart.
constexpr bus::Duration kInFlight = std::chrono::seconds(1);
// Problems count as consequences for this long after a machine's loss or return.
constexpr bus::Duration kAftermath = std::chrono::minutes(2);
// By the first of these times, the Pods that can move have moved, and the others have Problems.
constexpr bus::Duration kFirstDigest = std::chrono::seconds(55),
                        kLaterDigest = std::chrono::seconds(30);
// The ends of a loss wait for a pause among them, and for the applications that still fail.
constexpr bus::Duration kSettle = std::chrono::seconds(20), kMaxSettle = std::chrono::minutes(5);

bool is_loss(const Message& message) {
  return message.reason == diagnosis::name_of(diagnosis::Reason::kNodeLost);
}

// The reasons of a loop of restarts count as one.
std::string family_of(const std::string& reason) {
  return diagnosis::is_restart_reason(reason) ? "" : reason;
}

template <class T>
void lower_to(const T& value, std::optional<T>* least) {
  if (!*least || value < **least) *least = value;
}

}  // namespace

void Incidents::add(Message message, bus::Instant now, bus::Duration age) {
  if (message.type == Message::Type::kLost) {
    // Ends may be among what was lost, and then the next openings would look like repetitions.
    for (auto& [key, incident] : incidents_) release(&incident);
    incidents_.clear();
  }
  if (!is_of_problem(message)) return ready_.push_back(std::move(message));
  Incident& incident = incidents_[subject_of(message)];
  const bus::Instant at = now + (-age);
  if (message.type == Message::Type::kResolved) return end(&incident, std::move(message), at, now);
  if (incident.ended && at > *incident.ended + kCalm) {
    release(&incident);
    incident = {};
  }
  open(&incident, std::move(message), at);
}

bool Incidents::follows_loss(const Message& message, bus::Instant at) const {
  using enum diagnosis::Reason;
  constexpr std::array kConsequences{
      kNodeLost,     kUnschedulable, kVolumeMissing, kCannotStart,  kCrashing,
      kProbeFailing, kPodFailed,     kDeletionStuck, kNoBackends,   kRequestsFailing,
      kRequestsSlow, kNotReady,      kCallsFailing,  kStandbyAtRisk};
  auto has_reason = [&](auto reason) { return diagnosis::name_of(reason) == message.reason; };
  return loss_changed_ && at < *loss_changed_ + kAftermath && message.kind != "Node" &&
         std::ranges::any_of(kConsequences, has_reason);
}

// The Problems of a lost machine's workloads open only some time after its own.
bool Incidents::precedes_fresh_loss(const Incident& incident, bus::Instant now) const {
  return lost_at_ && now < *lost_at_ + kFirstDigest && !incident.of_node &&
         incident.ended <= lost_at_;
}

bool Incidents::echoes_outage(const Message& message) const {
  if (message.reason != diagnosis::name_of(diagnosis::Reason::kRequestsFailing)) return false;
  const std::string prefix = message.ns + "/";
  for (auto at = incidents_.lower_bound(prefix);
       at != incidents_.end() && at->first.starts_with(prefix); ++at) {
    if (at->second.of_workload && at->second.critical && !at->second.ended) return true;
  }
  return false;
}

void Incidents::open(Incident* incident, Message message, bus::Instant at) {
  const bool returns = std::exchange(incident->ended, std::nullopt).has_value();
  if (returns || !incident->opened) incident->opened = at;
  incident->ending.reset();
  const bool follows = follows_loss(message, at);
  const bool is_worse = message.critical && !std::exchange(incident->critical, true);
  const bool has_new_reason = incident->reasons.insert(family_of(message.reason)).second;
  const Revision cause(static_cast<uint64_t>(number_in(message.cause, "revision")));
  const bool repeats =
      returns && !has_new_reason && incident->recovery && cause < incident->recovery;

  incident->of_node = message.kind == "Node";
  incident->of_workload = message.api_version == "apps/v1" || message.kind == "Pod";
  incident->of_loss = follows || is_loss(message) || (incident->of_loss && !returns);
  Held opening{std::move(message), at};
  if (is_loss(opening.message) && !follows) {
    // Without the node's own Problem, those of the workloads make the first message together.
    loss_changed_ = lost_at_ = at;
    if (!incident->of_node) opening.due = at + 3 * kInFlight;
    if (digest_at_ <= at) digest_at_ = incident->of_node ? at + kFirstDigest : opening.due;
  }
  if (!follows && !incident->reported && echoes_outage(opening.message)) {
    opening.due = at + kLasting;
    opening.only_if_lasting = true;
  } else if (repeats && !follows && !std::exchange(incident->flapping, true)) {
    opening.message.sentence.replace_first("Flapping: ")
        .words(
            ". It comes and goes. The next message follows if it lasts, or after 10 calm minutes");
  } else if (repeats && incident->reported && !is_worse) {
    opening.due = at + std::clamp(2 * incident->longest, kLasting, kCalm / 2);
    opening.only_if_lasting = true;
  } else if (follows) {
    if (incident->reported && !is_worse) return;
    if (digest_at_ <= at) digest_at_ = at + kLaterDigest;
    opening.due = digest_at_;
    opening.only_if_lasting = true;
  } else if (!returns && incident->reported && !is_worse && !has_new_reason) {
    return;
  }
  // An opening that is still to be sent, as while the target is down, is never postponed.
  if (incident->opening) {
    if (repeats && opening.only_if_lasting) return;
    opening.due = std::min(opening.due, incident->opening->due);
    opening.only_if_lasting = opening.only_if_lasting && incident->opening->only_if_lasting;
  }
  incident->opening = std::move(opening);
}

void Incidents::end(Incident* incident, Message message, bus::Instant at, bus::Instant now) {
  if (!incident->opened) {
    // It opened before this process began to follow.
    incident->opened = at;
    incident->reported = true;
    incident->reasons.insert(family_of(message.reason));
    incident->of_loss = is_loss(message);
  }
  if (incident->of_loss && message.kind == "Node") loss_changed_ = at;
  incident->ended = at;
  incident->longest = std::max(incident->longest, at - *incident->opened);
  const bool recovered = message.ending == Ending::kRecovered;
  incident->recovery = recovered ? message.revision : Revision();
  if (incident->opening && incident->opening->only_if_lasting && at < incident->opening->due)
    incident->opening.reset();
  if (message.ending == Ending::kExpired || (!incident->reported && !incident->opening)) return;
  incident->flapping = incident->flapping && recovered;
  const bus::Instant earliest = incident->flapping ? at + kCalm : at;
  incident->ending = Held{std::move(message), std::max(earliest, now + kInFlight)};
}

void Incidents::release(Incident* incident) {
  for (std::optional<Held>* held : {&incident->opening, &incident->ending}) {
    if (*held) ready_.push_back(std::move((*held)->message));
    held->reset();
  }
}

// Returns when the ends that belong to a machine's loss are reported; nullopt if there are none.
std::optional<bus::Instant> Incidents::end_of_loss() const {
  std::optional<bus::Instant> first, last;
  bool still_fails = false;
  for (const auto& [key, incident] : incidents_) {
    if (!incident.of_loss) continue;
    still_fails = still_fails || (!incident.ended && !incident.of_node);
    if (!incident.ending || incident.flapping) continue;
    lower_to(incident.ending->due, &first);
    last = std::max(last, std::optional(incident.ending->due));
  }
  if (!first || !last) return std::nullopt;
  return still_fails ? *first + kMaxSettle : std::min(*last + kSettle, *first + kMaxSettle);
}

std::optional<bus::Instant> Incidents::next_due() const {
  if (!ready_.empty()) return bus::Instant();
  std::optional<bus::Instant> out = end_of_loss();
  for (const auto& [key, incident] : incidents_) {
    if (incident.opening) lower_to(incident.opening->due, &out);
    if (incident.ending && (!incident.of_loss || incident.flapping))
      lower_to(incident.ending->due, &out);
  }
  return out;
}

void Incidents::doubt_recoveries(const std::function<bool(const std::string&)>& fails,
                                 bus::Instant now) {
  constexpr std::chrono::seconds kNextCheck{5};
  for (auto& [key, incident] : incidents_) {
    std::optional<Held>& ending = incident.ending;
    if (!ending || ending->due > now || !incident.recovery) continue;
    if (!precedes_fresh_loss(incident, now) && !fails(ending->message.ns)) continue;
    ending->doubted = ending->doubted.value_or(now);
    // Another site of the namespace may fail for good.
    if (now < *ending->doubted + kMaxSettle) ending->due = now + kNextCheck;
  }
}

std::vector<Message> Incidents::take_due(bus::Instant now) {
  const auto settled = end_of_loss();
  for (auto& [key, incident] : incidents_) {
    const bool waits = incident.of_loss && !incident.flapping && settled > now;
    if (incident.ending && incident.ending->due <= now && !waits) {
      release(&incident);
      incident.reported = false;
    } else if (incident.opening && incident.opening->due <= now) {
      ready_.push_back(std::move(incident.opening->message));
      incident.opening.reset();
      incident.reported = true;
    }
  }
  std::erase_if(incidents_, [&](const auto& entry) {
    const Incident& incident = entry.second;
    return incident.ended && *incident.ended + kCalm <= now && !incident.opening &&
           !incident.ending;
  });
  std::ranges::stable_sort(ready_, {}, &Message::revision);
  return std::exchange(ready_, {});
}

std::optional<Revision> Incidents::first_held() const {
  std::optional<Revision> out;
  for (const Message& message : ready_) lower_to(message.revision, &out);
  for (const auto& [key, incident] : incidents_) {
    if (incident.opening) lower_to(incident.opening->message.revision, &out);
    if (incident.ending) lower_to(incident.ending->message.revision, &out);
  }
  return out;
}

}  // namespace kubus::bridge
