#include "agents/proxy/steering.h"

#include <boost/describe.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <boost/json/value_to.hpp>

#include "services/common/host/interface/machine_watch.h"

namespace kubus::ip {
BOOST_DESCRIBE_ENUM(Family, kV4, kV6)
}

namespace kubus::proxy {

// These names are the keys of the copy on disk.
BOOST_DESCRIBE_STRUCT(Endpoint, (), (address, port))
BOOST_DESCRIBE_STRUCT(Frontend, (),
                      (address, protocol, port, endpoints, outside, served_elsewhere, hides_pods,
                       affinity, sources, family, distant))

std::vector<Frontend> avoiding(const std::set<ip::Range>& machines,
                               std::vector<Frontend> frontends) {
  if (machines.empty()) return frontends;
  for (Frontend& f : frontends) {
    for (std::vector<Endpoint> living : {f.endpoints, f.distant}) {
      std::erase_if(living, [&](const Endpoint& e) { return agents::is_on(machines, e.address); });
      if (living.empty()) continue;
      f.endpoints = std::move(living);
      break;
    }
  }
  return frontends;
}

std::string to_text(const FrontendsByService& all) {
  return serialize(boost::json::value_from(all));
}

FrontendsByService frontends_from_text(std::string_view text) {
  boost::system::error_code code;
  auto all = boost::json::try_value_to<FrontendsByService>(boost::json::parse(text, code));
  return all ? *std::move(all) : FrontendsByService();
}

}  // namespace kubus::proxy
