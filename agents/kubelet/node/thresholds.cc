#include "agents/kubelet/node/thresholds.h"

#include <algorithm>
#include <utility>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/quantity.h"

namespace kubus::kubelet {
namespace {

struct SignalNames {
  const char *signal, *resource;
};
// In the order of Signal.
constexpr std::array<SignalNames, kSignals> kNames = {{{"memory.available", "memory"},
                                                       {"nodefs.available", "ephemeral-storage"},
                                                       {"nodefs.inodesFree", "inodes"},
                                                       {"imagefs.available", "ephemeral-storage"},
                                                       {"imagefs.inodesFree", "inodes"},
                                                       {"pid.available", "pids"}}};

const SignalNames& names_of(Signal signal) {
  return kNames[static_cast<size_t>(signal)];
}

std::optional<Signal> signal_of(std::string_view name) {
  for (size_t i = 0; i < kSignals; ++i) {
    if (kNames[i].signal == name) return static_cast<Signal>(i);
  }
  return std::nullopt;
}

std::string known_signals() {
  std::string out;
  for (const SignalNames& n : kNames) out += (out.empty() ? "" : ", ") + std::string(n.signal);
  return out;
}

std::optional<double> percentage(std::string_view text) {
  if (text.empty() || text.back() != '%') return std::nullopt;
  auto out = parse_real(text.substr(0, text.size() - 1));
  if (!out || *out < 0 || *out > 100) return std::nullopt;
  return out;
}

// The parts of an option's value, such as "memory.available<100Mi,pid.available<5%".
class Parts {
 public:
  Parts(std::string option, std::string_view text, char separator)
      : option_(std::move(option)), text_(text), separator_(separator) {}

  // Calls `add(signal, value)` for each part. It returns what is wrong with the value; "" :
  // nothing.
  template <class F>
  Status each(F&& add) {
    std::array<bool, kSignals> seen{};
    while (!text_.empty()) {
      size_t comma = text_.find(',');
      std::string_view part = text_.substr(0, comma);
      text_ = comma == std::string_view::npos ? "" : text_.substr(comma + 1);
      size_t at = part.find(separator_);
      if (at == std::string_view::npos)
        return malformed(part, std::string("must be SIGNAL") + separator_ + "VALUE");
      auto signal = signal_of(part.substr(0, at));
      if (!signal) return malformed(part, "unknown signal; use one of " + known_signals());
      if (std::exchange(seen[static_cast<size_t>(*signal)], true))
        return malformed(part, "the signal is given twice");
      std::string wrong = add(*signal, part.substr(at + 1));
      if (!wrong.empty()) return malformed(part, wrong);
    }
    return {};
  }

  Error malformed(std::string_view part, const std::string& why) const {
    return Error(Code::kBadRequest, "--" + option_ + ": \"" + std::string(part) + "\": " + why);
  }

 private:
  std::string option_;
  std::string_view text_;
  char separator_;
};

constexpr const char* kNoAmount =
    "the value must be a quantity such as 100Mi, or a percentage up to 100%";

// Returns what is wrong with the text; "" : nothing.
std::string read_amount(std::string_view text, Amount* out) {
  *out = {.text = std::string(text)};
  if (auto share = percentage(text)) {
    out->percent = *share;
    return "";
  }
  auto quantity = Quantity::parse(text);
  if (!quantity || quantity->sign() < 0) return kNoAmount;
  out->number = quantity->units();
  return "";
}

std::string Pressure::*condition_of(Signal signal) {
  if (signal == Signal::kMemory) return &Pressure::memory;
  return signal == Signal::kPids ? &Pressure::pids : &Pressure::disk;
}

void add_reason(const Threshold& threshold, Pressure* to) {
  std::string& reason = to->*condition_of(threshold.signal);
  reason += (reason.empty() ? "" : ", ") + threshold.str();
}

}  // namespace

int64_t Amount::of(int64_t total) const {
  return percent > 0 ? static_cast<int64_t>(static_cast<double>(total) * percent / 100) : number;
}

std::string Threshold::str() const {
  return std::string(names_of(signal).signal) + "<" + value.text;
}

const char* resource_of(Signal signal) {
  return names_of(signal).resource;
}

Result<std::vector<Threshold>> parse_thresholds(const ThresholdTexts& texts) {
  std::vector<Threshold> out;
  auto add = [&](Signal signal, std::string_view value) {
    return read_amount(value, &out.emplace_back(Threshold{.signal = signal, .value = {}}).value);
  };
  if (Status s = Parts("eviction-hard", texts.hard, '<').each(add); !s) return s.error();
  size_t soft = out.size();
  Parts soft_parts("eviction-soft", texts.soft, '<');
  if (Status s = soft_parts.each(add); !s) return s.error();
  Parts graces("eviction-soft-grace-period", texts.soft_grace_period, '=');
  Status read = graces.each([&](Signal signal, std::string_view value) -> std::string {
    auto grace = parse_duration(value);
    if (!grace) return "the value must be a duration such as 1m30s";
    for (size_t i = soft; i < out.size(); ++i) {
      if (out[i].signal == signal) out[i].grace = *grace;
    }
    return "";
  });
  if (!read) return read.error();
  for (size_t i = soft; i < out.size(); ++i) {
    if (!out[i].grace)
      return soft_parts.malformed(out[i].str(), "needs a value in --eviction-soft-grace-period");
  }
  Parts reclaims("eviction-minimum-reclaim", texts.minimum_reclaim, '=');
  read = reclaims.each([&](Signal signal, std::string_view value) {
    Amount amount;
    std::string wrong = read_amount(value, &amount);
    for (Threshold& t : out) {
      if (t.signal == signal) t.minimum_reclaim = amount;
    }
    return wrong;
  });
  if (!read) return read.error();
  return out;
}

PressureConditions::PressureConditions(std::vector<Threshold> thresholds, bus::Duration hold,
                                       bool warns_early, std::optional<bus::Duration> first_hold)
    : hold_(hold),
      first_hold_(std::min(first_hold.value_or(hold), hold)),
      warns_early_(warns_early) {
  std::stable_sort(thresholds.begin(), thresholds.end(),
                   [](const Threshold& a, const Threshold& b) { return a.signal < b.signal; });
  for (Threshold& t : thresholds) watched_.push_back({.threshold = std::move(t)});
}

// Returns whether the threshold calls for evictions.
bool PressureConditions::Watched::update(const Gauge& gauge, bus::Instant at) {
  int64_t needed = threshold.of(gauge.total);
  if (evicts) needed += threshold.minimum_reclaim.of(gauge.total);
  if (gauge.total == 0 || gauge.available >= needed) {
    since.reset();
    return evicts = false;
  }
  crossed = at;
  if (!since) {
    since = at;
    evicted.clear();
  }
  return evicts = at - *since >= threshold.grace.value_or(bus::Duration(0));
}

bus::Duration PressureConditions::hold_if_crossed(const Watched& w, bus::Instant at) const {
  if (!w.crossed || at - *w.crossed > w.hold + 2 * hold_) return first_hold_;
  bool lasts = w.since || at - *w.crossed < w.hold;
  return lasts ? w.hold : std::min(2 * w.hold, hold_);
}

// A warning outlasts its cause so that it doesn't flicker, but ends when there is plenty of room.
void PressureConditions::update_warning(const Readings& now, bus::Instant at) {
  auto has_less_than = [&](int times, const Threshold& threshold) {
    const Gauge& gauge = now.of(threshold.signal);
    return gauge.total > 0 && gauge.available / times < threshold.of(gauge.total);
  };
  if (warning_ && (at - warning_->at >= hold_ || !has_less_than(3, warning_->threshold)))
    warning_.reset();
  for (const Watched& w : watched_) {
    Signal signal = w.threshold.signal;
    if (signal != Signal::kNodeDisk && signal != Signal::kImageDisk) continue;
    if (!has_less_than(2, w.threshold)) continue;
    warning_ = Warning{w.threshold, at};
    return;
  }
}

std::vector<Threshold> PressureConditions::update(const Readings& now, bus::Instant at) {
  std::vector<Threshold> out;
  pressure_ = {};
  if (warns_early_) update_warning(now, at);
  if (warning_) {
    pressure_.disk_soon = warning_->threshold.str();
    pressure_.node_disk_is_short = now.is_of_node_disk(warning_->threshold.signal);
  }
  for (Watched& w : watched_) {
    Signal signal = w.threshold.signal;
    bus::Duration hold = hold_if_crossed(w, at);
    if (w.update(now.of(signal), at)) out.push_back(w.threshold);
    if (w.since) {
      w.hold = hold;
      pressure_.short_now.insert(signal);
      pressure_.node_disk_is_short |= now.is_of_node_disk(signal);
    } else if (!w.crossed || at - *w.crossed >= w.hold) {
      w.evicted.clear();
      continue;
    }
    if (!w.is_of_confined()) add_reason(w.threshold, &pressure_);
  }
  return out;
}

void PressureConditions::note_eviction(Signal signal, const std::string& confined_ns) {
  for (Watched& w : watched_) {
    // The disk of the images is mostly the node's disk.
    if (w.since && condition_of(w.threshold.signal) == condition_of(signal))
      w.evicted.insert(confined_ns);
  }
}

Pressure PressureConditions::pressure_only_for(std::string_view ns) const {
  Pressure out;
  for (const Watched& w : watched_) {
    if (w.is_of_confined() && w.evicted.contains(ns)) add_reason(w.threshold, &out);
  }
  return out;
}

}  // namespace kubus::kubelet
