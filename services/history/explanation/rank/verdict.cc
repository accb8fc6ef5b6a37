#include "services/history/explanation/rank/verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "services/history/diagnosis/diagnose.h"
#include "services/history/explanation/cause/release_cause.h"
#include "services/history/explanation/cause/request_cause.h"
#include "services/history/explanation/place/traffic.h"
#include "services/history/explanation/rank/candidates.h"

namespace kubus::explanation {
namespace {

void take_repair(const Suspect& one, Repair* repair) {
  using enum Repair::Undo;
  repair->undo = !one.heals ? kNoHelp : one.removes ? kRemoves : kHeals;
  repair->read_once = one.read_once;
  repair->trigger_heals = one.trigger_heals;
  repair->by_hand = one.by_hand;
  repair->then = one.restart;
}

class Verdict {
 public:
  Verdict(Reader& reader, const Case& problem, Explanation* out)
      : reader_(reader), problem_(problem), out_(*out) {}

  Repair run(const std::vector<Suspect>& earlier) {
    gather();
    const size_t own = evidence_.suspects.size();
    add_indirect(earlier);
    carried_ = evidence_.suspects.size() - own;
    judge();
    if (!blames() && evidence_.nobody.fault == Fault::kNone && (problem_.aspect & kRunning) != 0)
      look_further();
    repair_.root = evidence_.root;
    repair_.is_over = evidence_.is_over;
    if (repair_.root) carry_on();
    if (blames()) {
      blame(ranked_[0].changes[0]);
    } else {
      blame_nobody();
      if (!ranked_[0].is_nobody()) guess(ranked_[0]);
      if (ranked_[0].is_nobody() && ranked_.size() > 1 && out_.local_fault.empty() &&
          out_.certainty == Certainty::kUnknown && !reader_.lacks_rights())
        guess_nobody();
    }
    list_others();
    return std::move(repair_);
  }

 private:
  void gather() {
    const diagnosis::Reason reason = problem_.finding.reason;
    if (std::ranges::count(diagnosis::kRequestReasons, reason) > 0) {
      evidence_ = evidence_of_requests(reader_, problem_, &out_);
    } else if (reason != diagnosis::Reason::kCallsFailing) {
      evidence_ = evidence_of_pods(reader_, problem_, &out_);
    } else if (auto found = evidence_of_calls(reader_, problem_, &out_)) {
      evidence_ = *std::move(found);
    } else {
      evidence_.nobody.by_hand = "none is known, because no failing call is measured now";
    }
  }

  // Pods can crash or turn unready for a peer that neither their settings nor their output name.
  void look_further() {
    if (note_load(traffic_of(reader_, problem_.workload), problem_.finding.start, &out_) &&
        problem_.aspect == kProbe && !evidence_.root) {
      evidence_.nobody.hints.insert(Hint::kLoadRose);
      evidence_.nobody.local_fault =
          fmt::format("more load than {} can serve", problem_.workload.name());
      evidence_.nobody.by_hand = "add Pods, or reduce the load";
      judge();
    }
    note_throttling(reader_, problem_.finding.pod, problem_.finding.start, &out_);
    if (evidence_.root || problem_.aspect == kMemory || !out_.path.empty()) return;
    Explanation further{.subject = out_.subject};
    const auto found = evidence_of_calls(reader_, problem_, &further);
    if (!found) return;
    std::tie(out_.path, out_.place, out_.where) =
        std::tie(further.path, further.place, further.where);
    evidence_.root = found->root;
    evidence_.nobody.local_fault = found->nobody.local_fault;
    evidence_.nobody.saw_all &= !reader_.lacks_rights();
    add_indirect(found->suspects);
    judge();
  }

  // These suspects come from a symptom that only time links to the problem. The lives of its own
  // Pods date a change better, and their alibis hold, except that a migration harms old Pods.
  void add_indirect(const std::vector<Suspect>& suspects) {
    for (Suspect one : suspects) {
      auto clears = [&](const Suspect& own) {
        return own.change.cleared && own.change.revision == one.change.revision;
      };
      if (one.change.cleared ||
          (!one.change.migrates && std::ranges::any_of(evidence_.suspects, clears)))
        continue;
      if (one.strength < Strength::kFits) one.strength = std::min(one.strength, Strength::kOpen);
      one.hints.erase(Hint::kNewPodsFail);
      one.proof = false;
      add_suspect(std::move(one), &evidence_.suspects);
    }
  }

  // Where the calls show a place, only the changes that time links to it remain candidates.
  void carry_on() {
    for (Suspect one : evidence_.suspects) {
      if (out_.place && one.strength < Strength::kDiffers) continue;
      // At the root, a restart would be that of the wrong workload.
      if (std::exchange(one.read_once, false) && problem_.workload.kind().group == "apps")
        one.restart = "kubus rollout restart " + name_in(problem_.workload.key(), "");
      repair_.suspects.push_back(std::move(one));
    }
  }

  void judge() {
    ranked_ = releases_among(reader_, problem_, out_.subject, evidence_.suspects);
    Candidate& nobody = ranked_.emplace_back(Candidate{.hints = evidence_.nobody.hints});
    if (evidence_.nobody.fault != Fault::kNone) nobody.hints.insert(Hint::kFault);
    grade_ = rank(&ranked_);
  }

  bool blames() const { return grade_ == Grade::kLikely && !ranked_[0].is_nobody(); }

  static std::string evidence_against(const Candidate& release) {
    const std::string& own = release.changes[0].change.evidence;
    if (!own.empty() || !release.hints.contains(Hint::kBeganWith)) return own;
    return "It worked until this change.";
  }

  void blame(const Suspect& first) {
    out_.cause = first.change;
    out_.certainty = first.proof ? Certainty::kRecorded : Certainty::kInferred;
    out_.evidence = evidence_against(ranked_[0]);
    out_.reversal = first.reversal;
    out_.trigger = first.trigger;
    out_.notes.insert(out_.notes.begin(), first.notes.begin(), first.notes.end());
    if (problem_.aspect != 0)
      out_.since_ns = std::max(out_.since_ns, first.trigger.value_or(first.change).time_ns);
    take_repair(first, &repair_);
  }

  void blame_nobody() {
    const NoChange& nobody = evidence_.nobody;
    // A caller's change doesn't make its backend's state less certain, unless it ranks first.
    const auto open = std::ranges::count_if(evidence_.suspects,
                                            [](const Suspect& one) { return !one.change.cleared; });
    out_.is_unchanged = nobody.saw_all && std::cmp_equal(open, carried_);
    out_.certainty =
        out_.is_unchanged && ranked_[0].is_nobody() ? Certainty::kNoChange : Certainty::kUnknown;
    out_.fault = nobody.fault;
    out_.full_volume = nobody.full_volume;
    out_.local_fault = nobody.local_fault;
    out_.evidence = nobody.evidence;
    if (ranked_[0].is_nobody()) out_.unchanged = nobody.unchanged;
    out_.notes.insert(out_.notes.begin(), nobody.notes.begin(), nobody.notes.end());
    for (const std::string& gap : nobody.unchecked) {
      if (std::ranges::count(out_.unchecked, gap) == 0) out_.unchecked.push_back(gap);
    }
    repair_.by_hand = nobody.by_hand;
  }

  void guess(const Candidate& release) {
    const Suspect& first = release.changes[0];
    const Doubt doubt = doubt_in(ranked_);
    const std::string against = evidence_against(release);
    out_.guess = {
        .change = first.change,
        .evidence = fmt::format("{}{}{}", against, against.empty() ? "" : " ", doubt.reason),
        .confirmation = std::string(doubt.confirmation)};
    out_.notes.insert(out_.notes.begin(), first.notes.begin(), first.notes.end());
    if ((ranked_[1].is_nobody() || problem_.output_lost) && !evidence_.nobody.confirmation.empty())
      out_.guess->confirmation = evidence_.nobody.confirmation;
    // An undo would be rash while the Pod is within its time to start.
    if (!evidence_.nobody.hints.contains(Hint::kSlowStart) ||
        reader_.diagnose(problem_.finding.subject, true))
      repair_.guessed = first;
  }

  void guess_nobody() {
    const Doubt doubt = doubt_in(ranked_);
    out_.guess = {std::nullopt, out_.evidence.empty() ? std::string(doubt.reason) : out_.evidence,
                  std::string(doubt.confirmation)};
  }

  void list_others() {
    constexpr size_t kMaxOthers = 8;
    for (const Candidate& release : ranked_) {
      for (const Suspect& one : release.changes) {
        if (blames() && &one == ranked_[0].changes.data()) continue;
        Change& change = out_.others.emplace_back(one.change);
        if (&one != release.changes.data()) {
          change.part_of = release.changes[0].change.revision;
          change.evidence = fmt::format("The same command made revision {}.", change.part_of);
        } else if (release.hints.contains(Hint::kFailedBefore)) {
          change.evidence = "It failed already before this change.";
        } else if (change.evidence.empty()) {
          change.evidence = "Nothing links it to the failure.";
        }
      }
    }
    // Without a cause, the reader needs each candidate.
    if (blames() && out_.others.size() > kMaxOthers) out_.others.resize(kMaxOthers);
    for (const Suspect& one : evidence_.suspects) {
      if (one.change.cleared && !one.reversal && out_.others.size() < kMaxOthers)
        out_.others.push_back(one.change);
    }
    // A mistake that was made again stands for the first one.
    if (out_.cause && out_.cause->revision != 0)
      std::erase_if(out_.others,
                    [&](const Change& one) { return one.revision == out_.cause->revision; });
  }

  Reader& reader_;
  const Case& problem_;
  Explanation& out_;
  Evidence evidence_;
  size_t carried_ = 0;  // the suspects that only the problem before this one had
  std::vector<Candidate> ranked_;
  Grade grade_ = Grade::kBestGuess;
  Repair repair_;
};

}  // namespace

Repair find_cause(Reader& reader, const Case& problem, const std::vector<Suspect>& earlier,
                  Explanation* out) {
  return Verdict(reader, problem, out).run(earlier);
}

void find_way_back_of_guess(Reader& reader, const Case& problem, Repair repair, Explanation* out) {
  if (!out->guess) return;
  out->guess->way_back = out->way_back;
  if (!repair.guessed) return;
  const Suspect& one = *repair.guessed;
  Explanation as_cause{.subject = out->subject, .root = out->root, .cause = one.change};
  std::tie(as_cause.path, as_cause.place) = std::tie(out->path, out->place);
  std::tie(as_cause.trigger, as_cause.reversal) = std::tie(one.trigger, one.reversal);
  take_repair(one, &repair);
  find_way_back(reader, &problem, repair, &as_cause);
  advise_on_migration(reader, repair, &as_cause);
  // Such advice warns against the undo.
  out->guess->way_back =
      one.change.advice.empty() ? as_cause.way_back : WayBack{.advice = one.change.advice};
}

}  // namespace kubus::explanation
