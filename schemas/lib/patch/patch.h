// The three patch types of the Kubernetes API, on values. Each applies completely or not at all.
#pragma once

#include <boost/json/value.hpp>

#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::patch {

namespace json = boost::json;

// RFC 6902, and what Kubernetes' patch library accepts beyond it: `replace` of an absent member,
// null for absent members in `test`, negative indices. kInvalid if a test fails or a path does not
// exist, kBadRequest if the patch is malformed; names the operation. Sets `test_failed` if a `test`
// found another value.
Status json_patch(json::value& doc, const json::value& operations, bool* test_failed = nullptr);
// RFC 7386.
void merge_patch(json::value& doc, const json::value& patch);
// Strategic merge by the schema's keys, with $patch, $setElementOrder/…,
// $deleteFromPrimitiveList/…, $retainKeys. kBadRequest for an unknown directive or a list element
// without its merge key.
Status strategic_merge(const schema::TypeInfo& type, json::value& doc, const json::value& patch);

}  // namespace kubus::patch
