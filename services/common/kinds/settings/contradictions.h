// Checks settings against each other, for the store and for `kubus up` alike. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <string_view>

namespace kubus::settings {

// Returns the AuthenticationConfiguration that a spec describes; null: none, or a malformed one.
boost::json::value authentication_of(const boost::json::object& spec);

// Returns the field or option by which the user has set this key.
using NameOfKey = std::string (*)(std::string_view key);
// Returns why the settings of single sign-on don't fit together; "" if they do.
std::string check_single_sign_on(const boost::json::object& spec, NameOfKey name);
// The same for the settings of ACME.
std::string check_acme(const boost::json::object& spec, NameOfKey name);

// `used`: the networks of Pods and Services, separated by commas. Returns why the range can't be
// used, as the end of a sentence that starts with its field; "" if it can.
std::string check_load_balancer_range(std::string_view range, std::string_view used);

// Whether one of the ranges, which are separated by commas, has the address.
bool is_in_ranges(std::string_view address, std::string_view ranges);

}  // namespace kubus::settings
