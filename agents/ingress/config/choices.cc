#include "agents/ingress/config/choices.h"

#include <set>

#include "agents/ingress/config/text.h"
#include "agents/ingress/routing/pattern.h"

namespace kubus::ingress {
namespace {

std::string sample_of(const Condition& c) {
  using Kind = Condition::Kind;
  switch (c.kind) {
    case Kind::kMethod:
      return "method";
    case Kind::kHeader:
      return "req.fhdr(" + c.name + ")";
    case Kind::kParameter:
      return "url_param(" + c.name + "),url_dec";
    case Kind::kPath:
      return "path";
    case Kind::kPlainPath:
      return "var(txn.plain)";
    case Kind::kShare:
      break;
  }
  return "rand(" + std::to_string(c.total) + ")";
}

// The condition as haproxy's ACL.
std::string acl_of(const Condition& c) {
  std::string out = sample_of(c);
  if (c.kind == Condition::Kind::kShare) return out + " lt " + std::to_string(c.part);
  if (!c.is_pattern && c.value.empty()) return out + " -m len 0";
  return out + (c.is_pattern ? " -m reg -- " + word(bounded(whole(c.value)))
                             : " -m str -- " + word(c.value));
}

}  // namespace

std::string render_choices(const std::map<std::string, std::vector<Option>>& choices,
                           const std::function<std::string(const Option&)>& target_of) {
  std::map<std::string, std::string> names;  // by ACL
  std::string acls, rules;
  auto name_of = [&](const std::string& acl) {
    auto [known, is_new] = names.emplace(acl, "c" + std::to_string(names.size()));
    if (is_new) acls += "  acl " + known->second + " " + acl + "\n";
    return known->second;
  };
  const std::string set = "  http-request set-var(txn.backend) str(";
  for (const auto& [choice, options] : choices) {
    std::string chosen = " if { var(txn.backend) -m str " + proxy_name(choice) + " }";
    for (const Option& option : options) {
      std::string met = chosen;
      for (const Condition& c : option.conditions) {
        if (c.is_pattern)
          rules += "  http-request deny deny_status 400" + met + " " +
                   name_of(sample_of(c) + " -m found") + " !" +
                   name_of(sample_of(c) + " -m reg -- " + word(decidable(whole(c.value)))) + "\n";
        met += " " + name_of(acl_of(c));
      }
      rules += set + target_of(option) + ")" + met + "\n";
    }
    if (!options.back().conditions.empty()) rules += set + kNoBackend + ")" + chosen + "\n";
  }
  return acls + rules;
}

}  // namespace kubus::ingress
