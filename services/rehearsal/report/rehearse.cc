#include "services/rehearsal/rehearse.h"

#include <algorithm>
#include <tuple>

#include "schemas/lib/base/replaced.h"
#include "services/history/diagnosis/finding.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

using plan::Question;

// A change that touches Pods is repeated with other seeds, and every other time at another pace:
// more often if a Pod has lacked room or the trials differ, and less often if there are many Pods.
constexpr size_t kUsualTrials = 4, kMaxTrials = 16;
constexpr size_t kPodsOfAllTrials = 2'000;

using Identity = std::tuple<std::string, std::string, std::string, std::string, std::string, bool>;

Identity identity_of(const Note& note) {
  const plan::Consequence& c = note.consequence;
  return {c.type, c.object.api_version, c.object.kind, c.object.ns, c.object.name, note.visible};
}

// Whether the note is about a Problem that can open while time passes and nothing changes.
bool may_be_of_time(const Note& note) {
  using enum diagnosis::Reason;
  return note.consequence.type == "ProblemOpens" &&
         std::ranges::count(
             std::array{kJobFailed, kPodFailed, kScalingLimited, kScalingFailed, kNotReady,
                        kCertificateExpiring, kCertificateExpired, kBackupOverdue},
             note.consequence.reason, diagnosis::name_of) > 0;
}

// The notes of all trials of one change.
class Tally {
 public:
  void add(std::vector<Note> notes) {
    ++trials_;
    for (Note& note : notes) {
      const plan::Consequence& c = note.consequence;
      auto [at, fresh] = positions_.try_emplace(identity_of(note), entries_.size());
      if (fresh) {
        entries_.push_back({std::move(note), 1});
        continue;
      }
      Entry& entry = entries_[at->second];
      plan::Consequence& known = entry.note.consequence;
      bool certain = known.certain && c.certain && known.level == c.level && known.count == c.count;
      // The worst outcome is shown.
      if (c.level < known.level || (c.level == known.level && c.count > known.count)) known = c;
      known.certain = certain;
      ++entry.trials;
    }
  }

  bool differs() const {
    return std::ranges::any_of(entries_, [&](const Entry& entry) {
      return entry.trials < trials_ && entry.note.consequence.level <= Level::kWarning;
    });
  }

  // `untried`: there were random choices, but no second trial.
  plan::Case result(bool untried) const {
    plan::Case out;
    for (const Entry& entry : entries_) {
      plan::Consequence c = entry.note.consequence;
      if (c.level == Level::kProblem) out.verdict = plan::Verdict::kProblems;
      if (!entry.note.visible) {
        ++out.hidden;
        continue;
      }
      if (entry.trials < trials_ || (untried && entry.note.depends_on_placement)) c.certain = false;
      c.text = replaced(c.text, kWould, c.certain ? "would" : "may");
      out.consequences.push_back(std::move(c));
    }
    std::ranges::stable_sort(out.consequences, {}, &plan::Consequence::level);
    return out;
  }

 private:
  struct Entry {
    Note note;
    size_t trials = 0;
  };

  std::vector<Entry> entries_;
  std::map<Identity, size_t> positions_;
  size_t trials_ = 0;
};

// Returns the namespace of the operations, if they have only one.
std::string home_of(const Question& question) {
  std::set<std::string> all;
  for (const plan::Operation& operation : question.operations) {
    bool is_namespace = operation.kind == "Namespace" && operation.api_version == "v1";
    all.insert(is_namespace ? operation.name : operation.ns);
  }
  all.erase("");
  return all.size() == 1 ? *all.begin() : "";
}

class Rehearsal {
 public:
  Rehearsal(const std::shared_ptr<const Snapshot>& snapshot, const Question& question,
            const Asker& asker, const Limits& limits)
      : snapshot_(snapshot),
        question_(question),
        asker_(asker),
        limits_(limits),
        sight_(snapshot, asker, limits_) {
    if (limits.expired) limits_.expired = [this, &limits] { return !ending_ && limits.expired(); };
    answer_.revision = snapshot->revision().value();
  }

  Result<plan::Answer> run() && {
    Status done = question_.type == Question::Type::kLoseEach ? lose_each() : rehearse_once();
    if (done) done = sight_.status();
    if (!done) return done.error();
    if (answer_.refusals.empty()) return std::move(answer_);
    return plan::Answer{.revision = answer_.revision,
                        .verdict = plan::Verdict::kRefused,
                        .refusals = std::move(answer_.refusals)};
  }

 private:
  Status rehearse_once() {
    auto result = rehearse_case(question_.node, 1);
    if (!result) return result.error();
    answer_.verdict = result->verdict;
    answer_.consequences = std::move(result->consequences);
    answer_.hidden = result->hidden;
    return {};
  }

  Status lose_each() {
    const schema::KindInfo& kind = schema::builtin_kind("", "nodes");
    if (!sight_.lists(kind, "")) {
      answer_.refusals.push_back({{}, "the loss of each node needs the permission to list nodes"});
      return {};
    }
    const std::vector<Object>& nodes = snapshot_->objects(kind);
    for (const Object& node : nodes) {
      auto result = rehearse_case(std::string(node.name()), nodes.size());
      if (!result) return result.error();
      if (!answer_.refusals.empty()) return {};
      result->node = node.name();
      answer_.verdict = std::max(answer_.verdict, result->verdict);
      answer_.cases.push_back(*std::move(result));
    }
    if (std::ranges::any_of(nodes, carries_store)) return {};
    answer_.verdict = plan::Verdict::kProblems;
    answer_.consequences.push_back(
        {.type = "ControlPlaneLost",
         .level = Level::kProblem,
         .certain = false,
         .text = "The control plane runs on no node, so its loss isn't rehearsed. It may be a "
                 "single machine."});
    return {};
  }

  // `cases`: how many share the work.
  Result<plan::Case> rehearse_case(const std::string& node, size_t cases) {
    size_t size = snapshot_->objects(schema::builtin_kind("", "pods")).size() +
                  snapshot_->objects(schema::builtin_kind("", "nodes")).size();
    size_t affordable = 1;
    Tally tally;
    bool random = false, scarce = false;
    size_t trials = 0;
    while (trials < std::min(affordable, scarce || tally.differs() ? kMaxTrials : kUsualTrials)) {
      ++trials;
      auto fork =
          Fork::open(snapshot_, {.seed = trials, .limits = limits_, .brisk = trials % 2 == 0});
      if (!fork) return fork.error();
      Trial trial(**fork, asker_, sight_, home_of(question_));
      int64_t start_ns = trial.fork.admin().now_ns();
      Status done = run_trial(trial, node);
      if (done && std::ranges::any_of(trial.notes, may_be_of_time))
        done = drop_inevitable(trial.fork.admin().now_ns() - start_ns, &trial.notes);
      if (!done) return with_restless(trial, done.error());
      answer_.refusals = std::move(trial.refusals);
      if (!answer_.refusals.empty()) return plan::Case();
      if (trials == 1) answer_.changes = std::move(trial.changes);
      for (plan::NotRehearsed& entry : trial.not_rehearsed) add_unknown(std::move(entry));
      tally.add(std::move(trial.notes));
      scarce = scarce || trial.record.met_scarcity;
      random = random || trial.fork.chose_at_random();
      std::vector<const Span*> pods = trial.record.of(schema::builtin_kind("", "pods"));
      auto created = std::ranges::count_if(pods, [](const Span* span) { return !span->first; });
      affordable = kPodsOfAllTrials / ((size + static_cast<size_t>(created)) * cases + 1);
      if (!random && (pods.empty() || trials >= (scarce ? kUsualTrials : 2))) break;
    }
    if (random && trials == 1 && scarce) {
      add_unknown(
          {"Chance", {}, "other random choices of the scheduler: there are too many Pods."});
    }
    return tally.result(random && trials == 1);
  }

  // Adds to a timeout what hasn't come to rest, if the asker may read it.
  Error with_restless(Trial& trial, Error error) {
    Object object = trial.fork.restless();
    // With changed permissions, the answer would take another fork.
    if (error.code != Code::kTimeout || !object || trial.record.changed_permissions) return error;
    ending_ = true;
    ObjectKey key = trial.workload_of(object);
    if (trial.sight().reads(key)) error.message += "; " + trial.name(key) + " wasn't at rest";
    return error;
  }

  Status run_trial(Trial& trial, const std::string& node) {
    Status changed = question_.type == Question::Type::kOperations
                         ? write_operations(trial, question_)
                     : question_.type == Question::Type::kDrain ? drain_node(trial, question_)
                                                                : lose_node(trial, node);
    if (!changed || !trial.refusals.empty()) return changed;
    for (auto* add_notes :
         {note_problems, note_backends, note_routes, note_ingress_classes, note_connections,
          note_deletions, note_inputs, note_shared_claims, note_hazards, note_pods})
      add_notes(trial);
    if (Status s = note_next_pods(trial, [this] { return unchanged_fork(); }); !s) return s;
    note_unknowns(trial);
    return trial.status;
  }

  Result<Fork*> unchanged_fork() {
    if (unchanged_) return unchanged_.get();
    auto fork = Fork::open(snapshot_, {.limits = limits_});
    if (!fork) return fork.error();
    unchanged_ = *std::move(fork);
    return unchanged_.get();
  }

  // Removes the notes that a fork without the change has too, after the same time.
  Status drop_inevitable(int64_t elapsed_ns, std::vector<Note>* notes) {
    auto fork = Fork::open(snapshot_, {.limits = limits_});
    if (!fork) return fork.error();
    Trial control(**fork, asker_, sight_, "");
    if (Status ran = control.fork.run_for(std::chrono::nanoseconds(elapsed_ns)); !ran) return ran;
    for (auto* add_notes : {note_problems, note_backends, note_deletions, note_pods})
      add_notes(control);
    std::erase_if(*notes, [&](const Note& note) {
      return std::ranges::count(control.notes, identity_of(note), identity_of) > 0;
    });
    return control.status;
  }

  void add_unknown(plan::NotRehearsed entry) {
    if (std::ranges::count(answer_.not_rehearsed, entry.type, &plan::NotRehearsed::type) == 0)
      answer_.not_rehearsed.push_back(std::move(entry));
  }

  const std::shared_ptr<const Snapshot>& snapshot_;
  const Question& question_;
  const Asker& asker_;
  Limits limits_;
  bool ending_ = false;  // the time is used up, but the error needs a few reads
  Sight sight_;
  std::unique_ptr<Fork> unchanged_;  // only for dry runs; opened when one is needed
  plan::Answer answer_;
};

}  // namespace

Result<plan::Answer> rehearse(const std::shared_ptr<const Snapshot>& snapshot,
                              const Question& question, const Asker& asker, const Limits& limits) {
  if (question.type == Question::Type::kUndo)
    return Error(Code::kBadRequest,
                 "a fork has no history, so an undo must be given as operations");
  return Rehearsal(snapshot, question, asker, limits).run();
}

}  // namespace kubus::rehearsal
