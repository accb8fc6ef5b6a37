// Matches writes with admission subscribers, by the AdmissionSubscriber objects. Pure.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "services/store/admission/review/match.h"
#include "services/store/state/view.h"

namespace kubus::store {

struct Subscriber {
  struct Rule {
    std::vector<std::string> groups, resources, operations, namespaces;
  };
  std::string name, subject;
  std::vector<Rule> rules;
  bool ignore_failure = false;
  std::chrono::seconds timeout{5};
  std::string phase;  // "Mutate", "Validate"; "": between them, together with the others
  int order = 0;

  // `target` names the storage version.
  bool matches(const Target& target) const;
  std::string title() const;  // for messages and the history
};

class Subscribers {
 public:
  static const schema::KindInfo& kind();
  void read(const View& view);
  bool empty() const { return all_.empty(); }
  const std::vector<Subscriber>& all() const { return all_; }
  // Returns the matching ones without a phase, in order of name. Writes of AdmissionSubscribers
  // match none, so a broken one can be removed.
  std::vector<const Subscriber*> of(const Target& target) const;

 private:
  std::vector<Subscriber> all_;
};

// Encodes an object, which may be null. Of a confidential kind they see only the metadata.
Result<Buffer> shown_to_subscribers(const schema::KindInfo& kind, const boost::json::value& value);
// Restores what subscribers can't change from the earlier `metadata`.
void keep_identity(const boost::json::object& metadata, boost::json::value* object);

}  // namespace kubus::store
