#include "services/common/host/node/pool/lease_ends.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"

namespace kubus::pool {

bus::Duration LeaseEnd::left(const bus::Clock& clock) const {
  return std::min(at - clock.now(), bus::Duration(wall_ns - clock.wall_ns()));
}

std::string lease_ends_file(const std::string& cluster_id) {
  return "/run/kubus-leases-" + cluster_id + ".json";
}

std::string encode_lease_ends(const LeaseEnds& ends) {
  boost::json::object out;
  for (const auto& [uid, end] : ends)
    out[uid] = boost::json::object{
        {"monotonic", end.at.ns}, {"wall", end.wall_ns}, {"confined", end.is_confined}};
  return boost::json::serialize(out);
}

LeaseEnds decode_lease_ends(std::string_view text) {
  boost::system::error_code ignored;
  const boost::json::value all = boost::json::parse(text, ignored);
  LeaseEnds out;
  if (!all.is_object()) return out;
  for (const auto& [uid, end] : all.get_object())
    out[uid] = {{kubus::number_in(end, "monotonic")},
                kubus::number_in(end, "wall"),
                kubus::flag_in(end, "confined")};
  return out;
}

}  // namespace kubus::pool
