#include "agents/kubelet/storage/standbys/rounds.h"

#include <algorithm>

#include "agents/kubelet/storage/standbys/round_tickets.h"
#include "schemas/lib/base/check.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kCompareEverySeconds = 86'400, kCompareAgainSeconds = 3600;

}  // namespace

void RoundSender::set_copy(const PeerAnswer& answer, bool is_seen) {
  knows_copy_ = true;
  checks_order_ = answer.round.has_value();
  follows_ = is_seen ? answer.round : std::nullopt;
}

void RoundSender::send(StandbyDisk::Done done) {
  done_ = std::move(done);
  take();
}

void RoundSender::take() {
  for (const moves::Volume& one : record_.volumes) {
    if (Status s = edges_.snapshots.check_not_reverted(one.name); !s) return finish(s);
    if (edges_.is_restored(record_.ns, one.claim))
      return finish(Error(Code::kUnavailable, "pvc/" + one.claim + " is being restored"));
  }
  const auto history = disk_.history();
  if (!history) return finish(history.error());
  time_ = edges_.ports.clock.wall_seconds();
  round_ = disk_.pin(
      round_name(edges_.ports.random.suffix(kRandomLetters), series_, history->next_number()));
  sends_digest_ = !digest_.empty();
  // A round that the standby lacks can't stand for unchanged files.
  StandbyRecord known = record_;
  if (!missing_.empty()) known.rounds.clear();
  auto on_taken = [this](const Result<std::string>& round) {
    if (!round) return finish(round.error());
    round_ = disk_.pin(*round);
    offer(0);
  };
  disk_.take(known, round_, edges_.containers_of(record_), of_round_.bind(on_taken));
}

// The parent itself may be why streams fail, so some attempts are full copies.
std::string RoundSender::parent_of(const std::string& volume) const {
  constexpr int kFullCopyEvery = 5;
  if (!record_.rounds.empty() && record_.rounds.front() == *round_) return *round_;
  if (failed_streams_ % kFullCopyEvery == kFullCopyEvery - 1) return "";
  for (const std::string& round : record_.rounds) {
    if (!missing_.contains({volume, round}) && disk_.has_round(volume, round)) return round;
  }
  return "";
}

void RoundSender::offer(size_t index) {
  if (index == record_.volumes.size()) return on_acknowledged();
  const std::string& volume = record_.volumes[index].name;
  RoundOffer one{.volume = volume, .round = *round_, .parent = parent_of(volume), .time = time_};
  one.is_first = record_.rounds.empty() && record_.copy_time == 0;
  // A standby that lacks an acknowledged round may have later ones. Release 0.4.0 sets them aside
  // only for a first round.
  if (!checks_order_ && !missing_.empty() && record_.copy_time != 0) one.is_first = true;
  one.follows = follows_;
  if (compared_) one.compared = *compared_;
  if (sends_digest_) one.digest = digest_;
  auto on_ticket = [this, index, one](const Result<MoveFiles::Destination>& to) {
    if (!to) return finish(to.error());
    work_ = edges_.files.send(
        *to, {.directory = one.volume, .round = one.round, .parent = one.parent}, [](int64_t) {},
        std::bind_front(&RoundSender::on_sent, this, index, one.parent));
  };
  request_round_ticket(edges_, record_, one.words(), of_round_, on_ticket);
}

void RoundSender::on_sent(size_t index, const std::string& parent, const Status& status) {
  const MoveFiles::Work ended = std::move(work_);
  if (status) return offer(index + 1);
  if (status.error().code == Code::kInternal || parent.empty()) ++failed_streams_;
  if (status.error().code != Code::kNotFound || parent.empty()) return finish(status);
  missing_.emplace(record_.volumes[index].name, parent);
  if (parent == *round_) return take();
  offer(index);
}

void RoundSender::on_acknowledged() {
  // The standby may have refused its parent for a difference, and only a comparison proves the
  // repair.
  if (!missing_.empty())
    record_.compared_at =
        std::min(record_.compared_at, time_ + kCompareAgainSeconds - kCompareEverySeconds);
  missing_.clear();
  follows_ = *round_;
  failed_streams_ = 0;
  free_at_ = edges_.ports.clock.now();
  used_percent_ = disk_.used_percent();
  const std::vector<std::string> rounds{*round_};
  const bool is_new = record_.rounds != rounds || record_.copy_time == 0;
  record_.rounds = rounds;
  record_.copy_time = time_;
  if (sends_digest_) {
    record_.compared_at = time_;
    compared_.reset();
    digest_.clear();
  }
  compare();
  if (!is_new && !sends_digest_) return finish({});
  disk_.save(record_, of_round_.bind(std::bind_front(&RoundSender::finish, this)));
}

// The rounds go on meanwhile, and tell the standby to keep the one that is compared.
void RoundSender::compare() {
  if (compared_ || std::abs(time_ - record_.compared_at) < kCompareEverySeconds) return;
  compared_ = round_;
  disk_.digest(record_, compared_, lifetime_.bind([this](const Result<std::string>& digest) {
    if (digest) {
      digest_ = *digest;
      return;
    }
    edges_.ports.log.error("comparing with the standby: " + digest.error().message);
    record_.compared_at = time_;
    compared_.reset();
  }));
}

bool RoundSender::is_stalled() const {
  return edges_.ports.clock.now() - free_at_ >= std::chrono::seconds(standbys::kCurrentSeconds);
}

std::optional<SpareRounds::Reason> RoundSender::why_spare() const {
  if (round_ || record_.rounds.empty()) return std::nullopt;
  if (record_.rounds.size() > 1) return SpareRounds::Reason::kSurplus;
  return is_stalled() ? std::optional(SpareRounds::Reason::kStalled) : std::nullopt;
}

void RoundSender::drop_spare() {
  const auto reason = why_spare();
  if (!KUBUS_HOLDS(edges_.ports.log, reason.has_value())) return;
  if (reason == SpareRounds::Reason::kStalled) return give_up_rounds();
  record_.rounds.resize(1);
  disk_.save(record_, nullptr);
}

// In a pool whose use doesn't grow, the stream's snapshots are not what fills it.
void RoundSender::give_way() {
  constexpr int64_t kAlmostFullPercent = 90, kFullPercent = 97;
  if (!round_ && record_.rounds.empty()) free_at_ = edges_.ports.clock.now();
  if (round_ && is_stalled() &&
      disk_.used_percent() >= std::clamp(used_percent_ + 1, kAlmostFullPercent, kFullPercent))
    give_up_rounds();
}

void RoundSender::give_up_rounds() {
  const std::string why = "the pool of node " + edges_.node + " is almost full";
  edges_.ports.log.warn(why + ", so the standby of " + record_.name + " will need a full copy");
  record_.rounds.clear();
  disk_.save(record_, nullptr);
  lifetime_.end_callbacks();
  compared_.reset();
  digest_.clear();
  finish(Error(Code::kInvalid, why));
}

void RoundSender::finish(const Status& status) {
  // The standby may have marked the round all the same.
  if (!status) knows_copy_ = false;
  of_round_.end_callbacks();
  work_.reset();
  round_.reset();
  if (const StandbyDisk::Done done = std::exchange(done_, nullptr)) done(status);
}

}  // namespace kubus::kubelet
