// The operations of a question as a request to a store.
#pragma once

#include <vector>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/schema/registry.h"
#include "services/history/plan/answer.h"
#include "services/history/plan/question.h"

namespace kubus::plan {

ObjectName name_of(const Operation& operation);

// Returns the kind of the operation in its version. A definition among `all` can supply it.
// kBadRequest: there is no such kind.
Result<schema::KindInfo> kind_of(const Operation& operation, const std::vector<Operation>& all,
                                 const schema::Registry& kinds);

// Returns a request with the operations in their order, for inquiry::send_transaction(). It uses
// Operation::body. After an error, `refused` is the index of the operation, if it isn't null.
Result<wire::RequestT> request_of(const std::vector<Operation>& operations,
                                  const schema::Registry& kinds, size_t* refused = nullptr);

// Returns the kind whose table carries an Operation::admitted to a rehearsal. It needs no
// definition, because the same plan may create that.
schema::KindInfo admitted_kind(std::string_view api_version, std::string_view kind);

}  // namespace kubus::plan
