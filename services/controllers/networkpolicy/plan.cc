#include "services/controllers/networkpolicy/plan.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <map>

#include "schemas/addresses/v1/addresses_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/policy/policy.h"

namespace kubus::controllers::networkpolicy {
namespace {

namespace json = boost::json;

struct Part {
  Object object;  // empty: to be created
  std::vector<std::string> before, addresses;
};

std::vector<std::string> addresses_of(const Object& set) {
  std::vector<std::string> out;
  const auto* spec = set.as<addresses::v1::AddressSet>()->spec();
  if (!spec || !spec->addresses()) return out;
  for (const auto* address : *spec->addresses()) out.push_back(address->str());
  return out;
}

// Returns enough parts for all addresses, with the existing sets in their places. Others are
// removed.
std::vector<Part> arrange(const Wanted& wanted, const std::vector<Object>& objects,
                          size_t max_addresses, Plan* plan) {
  std::map<std::string, Object, std::less<>> by_name;
  for (const Object& o : objects) by_name.emplace(o.name(), o);
  size_t needed = (wanted.addresses.size() + max_addresses - 1) / max_addresses;
  std::vector<Part> parts(std::max({objects.size(), needed, size_t{1}}));
  for (size_t i = 0; i < parts.size(); ++i) {
    auto found = by_name.find(policy::part_name(wanted.name, i));
    if (found == by_name.end()) continue;
    parts[i].object = found->second;
    parts[i].before = addresses_of(found->second);
    by_name.erase(found);
  }
  for (const auto& [name, other] : by_name) plan->remove.push_back(other);
  return parts;
}

void distribute(std::set<std::string> addresses, size_t max_addresses, std::vector<Part>* parts) {
  for (Part& part : *parts) {
    for (const std::string& address : part.before) {
      if (part.addresses.size() < max_addresses && addresses.erase(address))
        part.addresses.push_back(address);
    }
  }
  for (Part& part : *parts) {
    while (part.addresses.size() < max_addresses && !addresses.empty())
      part.addresses.push_back(std::move(addresses.extract(addresses.begin()).value()));
  }
}

json::object spec_of(const Wanted& wanted, const Part& part, bool continued) {
  return {{"of", wanted.of},
          {"addresses", json::array(part.addresses.begin(), part.addresses.end())},
          {"continued", continued}};
}

bool is_current(const Wanted& wanted, const Part& part, bool continued) {
  const auto* spec = part.object.as<addresses::v1::AddressSet>()->spec();
  return spec && part.before == part.addresses && text_of(spec->of()) == wanted.of &&
         spec->continued().value_or(false) == continued;
}

}  // namespace

Plan plan(const Wanted& wanted, const std::vector<Object>& objects, size_t max_addresses) {
  Plan out;
  std::vector<Part> parts = arrange(wanted, objects, max_addresses, &out);
  distribute(wanted.addresses, max_addresses, &parts);
  while (parts.size() > 1 && parts.back().addresses.empty()) {
    if (parts.back().object) out.remove.push_back(parts.back().object);
    parts.pop_back();
  }
  for (size_t i = 0; i < parts.size(); ++i) {
    const Part& part = parts[i];
    bool continued = i + 1 < parts.size();
    if (!part.object) {
      out.create.push_back({{"metadata", json::object{{"name", policy::part_name(wanted.name, i)}}},
                            {"spec", spec_of(wanted, part, continued)}});
    } else if (!is_current(wanted, part, continued)) {
      json::object patch{{"spec", spec_of(wanted, part, continued)}};
      out.change.push_back({part.object, json::serialize(patch)});
    }
  }
  return out;
}

}  // namespace kubus::controllers::networkpolicy
