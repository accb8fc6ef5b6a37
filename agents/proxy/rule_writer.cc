#include "agents/proxy/rule_writer.h"

#include <algorithm>
#include <utility>
#include "bus/list_failure.h"
#include "bus/metrics/metrics.h"
#include "schemas/lib/base/backoff.h"

namespace kubus::proxy {
namespace {

constexpr bus::Duration kFirstRetry = std::chrono::milliseconds(100);
constexpr bus::Duration kMaxRetry = std::chrono::seconds(30);
// The minimum time between two restores, for a program that removes the rules again and again.
constexpr bus::Duration kRestorePause = std::chrono::seconds(1);
// A power cut loses the changes of the pause after a copy, but each copy is written and synced
// entirely. So the pause doubles until no change has come for kCalm after its end.
constexpr bus::Duration kFirstPause = std::chrono::milliseconds(125);
constexpr bus::Duration kMaxPause = std::chrono::seconds(10), kCalm = std::chrono::seconds(2);

}  // namespace

RuleWriter::RuleWriter(bus::Ports ports, Dataplane& dataplane, RuleWriterOptions options)
    : ports_(ports),
      dataplane_(dataplane),
      options_(std::move(options)),
      refusals_(ports, dataplane, options_.suspects, [this] {
        failures_ = 0;
        arm();
      }) {
  dataplane_.on_foreign_change([this] { on_foreign_change(); });
}

void RuleWriter::arm(bus::Duration delay) {
  if (busy_) {
    again_ = true;
    return;
  }
  bus::Instant due = ports_.clock.now() + delay;
  if (timer_ && due_ <= due) return;
  due_ = due;
  timer_ = ports_.clock.after(delay, [this] { on_turn(); });
}

void RuleWriter::on_turn() {
  timer_.reset();
  bool lost = std::exchange(lost_, false), whole = !known_ || lost;
  std::string commands = options_.commands(whole);
  if (commands.empty()) {
    if (lost && options_.restore) options_.restore();
    return;
  }
  busy_ = true;
  ++stats_.transactions;
  dataplane_.apply(std::move(commands),
                   [this, whole](const Status& status) { on_applied(status, whole); });
}

void RuleWriter::request_copy() {
  needs_copy_ = bool(options_.keep);
  keep_if_due();
}

// A boot must not find rules that the kernel refuses, so this waits for a transaction's success.
void RuleWriter::keep_if_due() {
  if (!needs_copy_ || keep_timer_ || busy_ || !known_) return;
  needs_copy_ = false;
  options_.keep();
  const bus::Instant now = ports_.clock.now();
  const bool was_calm = now - std::exchange(kept_at_, now) >= keep_pause_ + kCalm;
  keep_pause_ = was_calm ? kFirstPause : std::clamp(2 * keep_pause_, kFirstPause, kMaxPause);
  keep_timer_ = ports_.clock.after(keep_pause_, [this] {
    keep_timer_.reset();
    keep_if_due();
  });
}

void RuleWriter::on_applied(const Status& status, bool whole) {
  busy_ = false;
  known_ = bool(status);
  failures_ = status ? 0 : failures_ + 1;
  metrics::gauge(bus::kFailingRulesMetric, bus::kFailingRulesHelp, {{"what", options_.what}})
      .Set(failures_ >= bus::kFailuresReported);
  if (!status) {
    ++stats_.failures;
    ports_.log.error(status.error().message);
    arm(backoff_delay(kFirstRetry, kMaxRetry, failures_ - 1));
    if (whole) refusals_.search();
    return;
  }
  if (options_.written) options_.written(whole);
  request_copy();
  if (std::exchange(again_, false)) arm();
}

void RuleWriter::on_foreign_change() {
  ++stats_.foreign_changes;
  ports_.log.warn("another program changed " + options_.what + "; they are written again");
  known_ = false;
  lost_ = true;
  bus::Duration since = ports_.clock.now() - restored_at_;
  arm(restored_at_ == bus::Instant() ? bus::Duration() : std::max(kRestorePause - since, {}));
  restored_at_ = ports_.clock.now();
}

}  // namespace kubus::proxy
