// Converts the merge patches of a request between JSON text and tables. Their effect is the same.
#pragma once

#include "schemas/bus/table_patches.h"

namespace kubus::kit {

// Converts the patches that a table can express, and gives the request the version for them.
void use_table_patches(const schema::Registry& kinds, wire::RequestT* request);
// The reverse, for a request that use_table_patches() has made.
wire::RequestT with_text_patches(const schema::Registry& kinds, const wire::Request& request);

}  // namespace kubus::kit
