// The store's warnings as HTTP headers, which kubectl prints.
#pragma once

#include <boost/json/serialize.hpp>
#include <boost/json/string.hpp>

#include "schemas/bus/envelope_generated.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

inline Headers::value_type warning_header(std::string_view text) {
  return {"Warning", "299 - " + boost::json::serialize(boost::json::string(text))};
}

inline Headers warning_headers(const wire::Outcome& outcome) {
  Headers headers;
  for (size_t i = 0; outcome.warnings() && i < outcome.warnings()->size(); ++i)
    headers.push_back(warning_header(outcome.warnings()->Get(i)->c_str()));
  return headers;
}

}  // namespace kubus::gateway
