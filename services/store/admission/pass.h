// One run of a request that needs admission. For the subscribers without a phase, the first run
// collects its changes and is rolled back. The second applies the answers and writes, if each
// object still has the revision of the first run. The phases have their state in reviews.h.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "services/store/admission/subscribers.h"
#include "services/store/state/batch.h"

namespace kubus::store {

class AdmissionCatalog;
class Reviews;

// A change that a request would make.
struct Candidate {
  std::pair<size_t, size_t> place;  // index of the operation, and of the change within it
  std::string operation;            // "CREATE", …
  const schema::KindInfo* kind = nullptr;
  std::string ns, name, subresource;
  Revision before;     // the object's revision; 0: a create
  Buffer object, old;  // confidential kinds: metadata alone
  bool patchable = false;
  std::vector<Subscriber> asked;
};

// The answers for one candidate.
struct Verdict {
  const schema::KindInfo* kind = nullptr;
  std::string ns;
  Revision before;
  std::optional<Error> denial;
  std::vector<std::pair<std::string, std::string>> patches;  // subscriber, JSON patch; in order
  std::vector<std::string> warnings;
};
struct Verdicts {
  std::map<std::pair<size_t, size_t>, Verdict> of;
  int rounds = 0;  // rounds of questions so far
};

class AdmissionPass {
 public:
  // `verdicts` null: the first run. `reviews` null: no phases. `start`: the latest revision.
  AdmissionPass(const AdmissionCatalog& catalog, const Verdicts* verdicts, Reviews* reviews,
                Revision start);

  const AdmissionCatalog& catalog() const { return catalog_; }
  Reviews* reviews() const { return reviews_; }
  Revision start() const { return start_; }
  // Whether the answer of a reviewer in a phase is missing.
  bool waits() const;

  void begin_operation(size_t index);
  bool probes() const { return verdicts_ == nullptr; }
  // The second run found other objects or revisions than the first.
  bool moved() const { return moved_; }
  std::vector<Candidate>& candidates() { return candidates_; }

  // Whether a subscriber matches the change.
  bool concerns(const Candidate& candidate) const;
  // The answers for the next change; null: none.
  const Verdict* next() const;
  // Call before each change; `candidate` needs neither place nor subscribers. An error refuses it.
  Status on_change(Candidate candidate, std::vector<std::string>* warnings);

 private:
  const AdmissionCatalog& catalog_;
  const Subscribers& subscribers_;
  const Verdicts* verdicts_;
  Reviews* reviews_;
  Revision start_;
  std::pair<size_t, size_t> place_;
  std::vector<Candidate> candidates_;
  bool moved_ = false;
};

}  // namespace kubus::store
