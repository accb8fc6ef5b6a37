// Evaluates expressions for one review. Pure: it runs in the turn or on a worker.
#pragma once

#include <map>
#include <optional>

#include "schemas/lib/base/result.h"
#include "services/store/admission/policies/expressions.h"
#include "services/store/admission/review/reviewer.h"

namespace kubus::store::policies {

// What all evaluations of a review share: its input and a limit of work (cel::Budget).
class Session {
 public:
  Session(const Review& review, cel::Authorize authorize, uint64_t work)
      : review_(review), authorize_(std::move(authorize)), work_(work) {}

  const Review& review() const { return review_; }
  // Counts work outside of expressions. Returns false if the limit is reached.
  bool spend(uint64_t work);
  // Whether the limit was reached. All further expressions fail.
  bool interrupted() const { return interrupted_; }
  uint64_t work_left() const { return work_; }

 private:
  friend class Evaluation;
  cel::Value request();
  cel::Value namespace_object();
  cel::Value request_resource() const;

  const Review& review_;
  cel::Authorize authorize_;
  uint64_t work_;
  bool interrupted_ = false;
  json::value request_, namespace_;  // null until they are read
};

// Expressions that share a cost budget and the values of the policy's variables.
class Evaluation {
 public:
  // The arguments must outlive the evaluation and its results.
  Evaluation(Session& session, const CompiledPolicy& policy, const json::value& object,
             const json::value& params);
  Evaluation(const Evaluation&) = delete;

  // Returns whether all match conditions hold. One that is false outweighs errors of others.
  Result<bool> matches();
  // Returns the value, or an error whose message quotes the expression.
  Result<cel::Value> run(const Expression& expression);
  bool out_of_budget() const { return out_of_budget_; }
  // Starts another budget.
  void renew();

 private:
  class Variables;
  cel::Value evaluate(const cel::Program& program);
  std::optional<cel::Value> variable(std::string_view name);

  Session& session_;
  const CompiledPolicy& policy_;
  const json::value &object_, &params_;
  cel::Budget budget_;
  bool out_of_budget_ = false, in_conditions_ = false;
  std::map<std::string_view, cel::Value> variables_;
};

}  // namespace kubus::store::policies
