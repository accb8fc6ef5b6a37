// The store's warnings as HTTP headers, which kubectl prints.
#pragma once

#include <boost/json/serialize.hpp>
#include <boost/json/string.hpp>

#include "schemas/bus/envelope_generated.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

inline Headers warning_headers(const wire::Outcome& outcome) {
  Headers headers;
  for (size_t i = 0; outcome.warnings() && i < outcome.warnings()->size(); ++i) {
    std::string quoted =
        boost::json::serialize(boost::json::string(outcome.warnings()->Get(i)->c_str()));
    headers.emplace_back("Warning", "299 - " + quoted);
  }
  return headers;
}

}  // namespace kubus::gateway
