// The peers that a program's settings and errors name. These stand in for calls that weren't
// measured.
#pragma once

#include "services/history/explanation/record/clues.h"
#include "services/history/explanation/record/scene.h"

namespace kubus::explanation {

inline constexpr std::string_view kServiceDomain = ".svc";

// Returns the objects of one resource that a Pod or a workload names.
std::vector<references::Reference> named_of(const Object& holder, std::string_view resource);
// Returns the texts in which a program gets the addresses of others, each on a line.
std::string configuration_of(Reader& reader, const Object& holder, Revision at = {});
// Whether a Pod in the namespace `from` reaches the Service by that host name or address.
bool is_host_of(const Object& service, const boost::json::object& spec, std::string_view from,
                const std::string& word);
// Returns the Services that a namespace has or had in the period, and those that a word names.
std::map<ObjectKey, Object> services_around(Reader& reader, Period period, const std::string& ns,
                                            const std::set<std::string>& words);
// A Service can have a common word as its name, so not each word of an error counts.
std::set<std::string> possible_hosts_in(const std::string& errors);
// Returns the existing Services that a Pod's variables, command and ConfigMaps name, except those
// that select the Pod itself. It also accepts a workload. Hosts in its `errors` count too.
std::vector<ObjectKey> services_called_by(Reader& reader, const Object& pod,
                                          const std::string& errors = "");
// Returns the Secrets that the containers of a Pod or a workload read.
std::set<ObjectKey> secrets_read_by(const Object& holder);

}  // namespace kubus::explanation
