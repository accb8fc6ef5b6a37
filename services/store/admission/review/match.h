// Matches requests with the rules and selectors of webhooks and policies. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::store {

// The properties of a request that rules match.
struct Target {
  const schema::KindInfo& kind;  // of the resource, in the version of the request
  std::string_view ns, subresource;
  std::string_view operation;  // "CREATE", "UPDATE", "DELETE", "CONNECT"
  std::string_view name = "";  // "" before a name is generated
};

// The properties of a request that selectors match.
struct Labelled {
  const Target& target;
  const boost::json::value &object, &old_object;  // null: the operation has none
  const Object& namespace_object;                 // empty: the request is in no namespace
};

class Matcher {
 public:
  // Reads a stored webhook. One without rules matches nothing.
  static Matcher of_webhook(const boost::json::object& webhook);
  // Reads a stored MatchResources. One without resourceRules matches all resources.
  static Matcher of_resources(const boost::json::object& resources);

  // Returns the version of the target's kind that a rule names: that of the request if possible,
  // else another one if the match policy is Equivalent. Null if no rule matches.
  const schema::KindInfo* match(const Target& target, const schema::Registry& kinds) const;
  // Whether the namespace selector and the object selector match.
  bool selects(const Labelled& request) const;

 private:
  struct Rule {
    std::vector<std::string> operations, groups, versions, resources, names;
    std::string scope;
    bool matches(const Target& target, const schema::KindInfo& version) const;
  };
  static Matcher of(const boost::json::object& from, std::string_view rules);
  const schema::KindInfo* match_any(const std::vector<Rule>& rules, const Target& target,
                                    const schema::Registry& kinds) const;

  std::vector<Rule> rules_, excluded_;
  bool all_ = false, equivalent_ = true;
  selectors::LabelSelector namespaces_, objects_;
};

// Whether objects of the kind configure admission. No phase reviews their writes, so that a
// broken reviewer can be removed.
bool configures_admission(const schema::KindInfo& kind);

}  // namespace kubus::store
