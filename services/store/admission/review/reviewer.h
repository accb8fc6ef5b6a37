// A reviewer takes part in a phase of admission: a webhook, a policy with one binding, or an
// admission subscriber. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/store/admission/review/match.h"

namespace kubus::store {

struct Scope;

enum class Phase : uint8_t {
  kMutate,    // before validation, one reviewer after another
  kNone,      // between them, the subscribers that have chosen neither (without_phase.h)
  kValidate,  // the final object, all reviewers at once
};

// What one reviewer is asked. The values own their memory, so other threads may read them.
struct Review {
  const schema::KindInfo* kind = nullptr;  // of the resource, in the version that match() returned
  const schema::KindInfo* body = nullptr;  // of the objects, such as Scale; null for CONNECT
  // An AdmissionRequest without uid, object and oldObject.
  boost::json::object request;
  // With apiVersion and kind, and with the content of Secrets. Null: the operation has none.
  boost::json::value object, old_object;
  Object namespace_object;  // empty: the request is in no namespace
};

struct Decision {
  std::optional<Error> denial;  // also for a failure, unless the failure policy ignores it
  // Phase kMutate: the changed object, in the version of Review::object; null: unchanged. The
  // caller converts and prunes it, and fills defaults.
  boost::json::value object;
  std::vector<std::string> warnings;
  bool skipped = false;  // a match condition was false: the reviewer isn't reinvoked
  // For the audit, in place of a denial that can quote the object, or a Secret that is a parameter.
  std::string audit_text;
};

class Reviewer {
 public:
  using Done = std::function<void(Decision)>;
  virtual ~Reviewer() = default;

  // For the history and messages: `webhook "sidecar.example.com"`.
  virtual std::string name() const = 0;
  // Whether phase kMutate asks once more if the object was changed after the first time.
  virtual bool reinvoked() const { return false; }
  // As in Matcher. match() is called for every write, and must be cheap.
  virtual const schema::KindInfo* match(const Target& target,
                                        const schema::Registry& kinds) const = 0;
  virtual bool selects(const Labelled& request) const = 0;
  // Calls `done` exactly once: before it returns, or later on the loop thread. Then the request
  // waits beside other writes, and runs again. `s` is valid only during the call, and `done` keeps
  // the reviewer alive.
  virtual void review(Scope& s, std::shared_ptr<const Review> review, Done done) const = 0;
};

using Reviewers = std::vector<std::shared_ptr<const Reviewer>>;

}  // namespace kubus::store
