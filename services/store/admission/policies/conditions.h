// The match conditions of a webhook. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string>

#include "services/store/admission/review/reviewer.h"

namespace kubus::store {

namespace policies {
class LazyPolicy;
}

class Conditions {
 public:
  Conditions(std::string name, const boost::json::object& webhook);

  // Calls `done` once, as Reviewer::review() does, with whether all conditions hold. One that is
  // false outweighs errors of others. kTooManyRequests: they weren't evaluated.
  void evaluate(Scope& s, std::shared_ptr<const Review> review,
                std::function<void(Result<bool>)> done) const;

 private:
  std::string name_;
  std::shared_ptr<policies::LazyPolicy> compiled_;  // null: there are none
};

}  // namespace kubus::store
