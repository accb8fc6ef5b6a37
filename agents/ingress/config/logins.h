// Checks of passwords. A hash can take a quarter of a second, so a thread of its own computes it,
// for a frontend that the other threads ask. They remember its answers. Pure.
#pragma once

#include <string>

#include "agents/ingress/config/files.h"
#include "agents/ingress/routing/model.h"

namespace kubus::ingress {

bool has_logins(const Model& model);
// Returns the option that keeps a listener off the thread for passwords; "" without logins.
std::string serving_threads(const Model& model, const Settings& settings);

// The lines of a backend that has users.
std::string render_login(const Guards& guards, const Settings& settings);
// The sections that these lines need.
std::string render_login_sections(const Model& model, const Settings& settings);

}  // namespace kubus::ingress
