#include "services/store/admission/policies/conditions.h"

#include "schemas/lib/base/json_fields.h"
#include "services/store/admission/policies/runner.h"

namespace kubus::store {

Conditions::Conditions(std::string name, const boost::json::object& webhook)
    : name_(std::move(name)) {
  if (const auto& all = array_in(webhook, "matchConditions"); !all.empty())
    compiled_ =
        std::make_shared<policies::LazyPolicy>(boost::json::object{{"matchConditions", all}});
}

void Conditions::evaluate(Scope& s, std::shared_ptr<const Review> review,
                          std::function<void(Result<bool>)> done) const {
  if (!compiled_) return done(true);
  auto result = std::make_shared<Result<bool>>(false);
  auto run = [result, compiled = compiled_](policies::Session& session) {
    const boost::json::value no_params;
    *result = policies::Evaluation(session, compiled->get(), session.review().object, no_params)
                  .matches();
  };
  policies::run_session(s, {name_, std::move(review), compiled_->ready(), run,
                            [result, done = std::move(done)](const Status& ran) {
                              done(ran ? *result : ran.error());
                            }});
}

}  // namespace kubus::store
