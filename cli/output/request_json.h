// Converts requests of the bus to JSON. Pure.
#pragma once

#include <boost/json/object.hpp>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/bytes.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::cli {

// The kind that an operation names, and the kind of its body and answer; null: unknown.
const schema::KindInfo* kind_of(const wire::Operation& op, const schema::Registry& kinds);
const schema::KindInfo* body_kind_of(const wire::Operation& op, const schema::Registry& kinds);

// `request` must be verified. Omits empty fields.
boost::json::object request_json(const wire::Request& request, const schema::Registry& kinds,
                                 bool with_secrets);

// Returns a body as JSON, without the content of confidential kinds unless `with_secrets`. For an
// unknown kind or a malformed body it returns the size.
boost::json::value body_json(const schema::KindInfo* kind, ByteView bytes, bool with_secrets);

}  // namespace kubus::cli
