// The progress of one request through the phases of admission. A run of the request goes as far as
// the answers reach. If one is missing, the run is rolled back, and the next one continues with it.
// Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "bus/ports/ports.h"
#include "services/store/admission/catalog.h"
#include "services/store/state/batch.h"

namespace kubus::store {

// The question to one reviewer, with the conversions of its objects.
struct ReviewStep {
  enum class Next : uint8_t { kConvert, kReview, kConvertBack, kNothing };
  std::shared_ptr<const Reviewer> reviewer;
  std::shared_ptr<Review> review;
  Next next = Next::kConvert;
  bool open = false;  // an answer is missing
  Decision decision = {};
};

// One phase of one object. The values have apiVersion and kind.
struct PhaseProgress {
  // The state of the object that was reviewed.
  struct Basis {
    uint64_t revision = 0;    // before the request
    uint64_t own_change = 0;  // the number of the request's own change that it had last
    std::string content;      // what other objects can change about it; often empty
    bool operator==(const Basis&) const = default;
  };
  enum class Asked : uint8_t { kNo, kReinvokable, kOutdated };

  Basis basis;
  bool begun = false, done = false;
  Reviewers reviewers;
  boost::json::value first, object, old_object;  // `first`: before the mutations
  std::vector<std::shared_ptr<ReviewStep>> steps;
  std::optional<Error> denial;
  std::string audit_text;
  std::vector<std::string> warnings;

  // Of phase kMutate.
  size_t next = 0;  // in `reviewers`
  bool reinvoking = false;
  std::vector<Asked> asked;  // by reviewer
  std::vector<Mutation> mutations;

  // Of phase kNone: by the title of the subscriber, in order of name.
  std::vector<std::pair<std::string, std::shared_ptr<Asker::Answer>>> answers;
};

// Always held by a shared pointer.
class Reviews : public std::enable_shared_from_this<Reviews>, public bus::Random {
 public:
  Reviews(AdmissionCatalog& catalog, bus::Random& random) : catalog_(catalog), random_(random) {}

  AdmissionCatalog& catalog() const { return catalog_; }
  // `resume` is called whenever the last missing answer has arrived.
  void on_answers(std::function<void()> resume) { resume_ = std::move(resume); }

  // Call before each run, with the latest revision.
  void begin_run(Revision start);
  Revision start() const { return start_; }
  // Call before each operation of each run.
  void begin_operation(size_t index);
  // Returns the same numbers in each run of an operation, so that the name and uid that phase
  // kValidate sees are the ones that are stored.
  uint64_t next() override;

  // Returns the progress of an object of the operation; a new one if the object has changed.
  // kConflict: it changed too often.
  Result<PhaseProgress*> progress(Phase phase, std::string name, PhaseProgress::Basis basis);
  // Returns the same if the phase has begun for this state of the object, or null.
  const PhaseProgress* begun(Phase phase, std::string name,
                             const PhaseProgress::Basis& basis) const;
  // Returns the latest revision at which an object of the operation was reviewed; nullopt: never.
  std::optional<Revision> reviewed_revision(const std::string& name) const;

  // Marks the step as open. The function that it returns closes it.
  std::function<void()> await(const std::shared_ptr<ReviewStep>& step);
  bool has_begun() const { return !entries_.empty(); }
  bool waits() const { return !awaited_.empty(); }
  // The name of a reviewer of phase kMutate or kValidate whose answer is missing, or "".
  std::string awaited() const;

  // ---- phase kNone: a run collects its questions, and they are sent together ----

  struct Question {
    size_t change;  // its number within the operation
    PhaseProgress::Basis basis;
    Candidate candidate;
    std::vector<const Subscriber*> asked;
  };
  size_t changes_of_operation = 0, subscribed_changes_of_run = 0;  // so far
  void add_question(Question question) { questions_.emplace_back(operation_, std::move(question)); }
  bool has_questions() const { return !questions_.empty(); }
  // Call after a run in which nothing else was missing. An error refuses the whole request.
  Status send_questions(const Asker::Sender& sender);

 private:
  struct Entry {
    PhaseProgress progress;
    int restarts = 0;
  };

  std::function<void()> await_name(std::string name);

  AdmissionCatalog& catalog_;
  bus::Random& random_;
  Revision start_;
  std::vector<std::pair<size_t, Question>> questions_;  // of this run, with their operations
  int rounds_of_questions_ = 0;
  std::function<void()> resume_;
  size_t operation_ = 0, drawn_ = 0;
  std::map<size_t, std::vector<uint64_t>> numbers_;  // by operation
  std::map<std::tuple<size_t, Phase, std::string>, Entry> entries_;
  std::multiset<std::string> awaited_;
};

}  // namespace kubus::store
