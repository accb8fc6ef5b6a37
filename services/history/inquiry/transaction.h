// Sends a user's writes as one atomic request: for `kubus apply --atomic`, and for dry runs in
// which an object needs another one.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "schemas/bus/envelope_generated.h"
#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

// The store's answer to all operations.
class TransactionAnswer {
 public:
  TransactionAnswer(kit::Answer answer, std::vector<size_t> positions)
      : answer_(std::move(answer)), positions_(std::move(positions)) {}

  // The outcome of the operation that had this index in the caller's request. It lacks its object
  // if the objects don't fit into one message.
  const wire::Outcome& outcome(size_t index) const { return answer_.outcome(positions_[index]); }
  // For object_in(). Its outcomes are in the order of execution.
  const kit::Answer& answer() const { return answer_; }

 private:
  kit::Answer answer_;
  std::vector<size_t> positions_;
};

// Returns the rank of an operation in a transaction. Objects that the store looks up when it checks
// others come first: namespaces, definitions, classes, accounts, roles. Deletions follow the other
// writes.
int rank_in_transaction(const wire::OperationT& operation);

// Returns kTooLarge, and names the limit, if the operations don't fit into one request.
Status check_request_limits(const wire::RequestT& request);

// Sends the request as an atomic one, with its operations sorted by rank; equal ranks keep their
// order. `dry_run`, `id` and the other fields stay as they are. If the store refuses an operation,
// returns its error without the store's prefix, and sets `refused` to its index in `request`.
// Nothing was written then, or after an error of check_request_limits(). After kTimeout or
// kUnavailable, either all or nothing was.
Result<TransactionAnswer> send_transaction(Source& source, wire::RequestT request,
                                           std::optional<size_t>* refused);

// The same, but the operations keep their order.
Result<kit::Answer> send_in_order(Source& source, wire::RequestT request,
                                  std::optional<size_t>* refused);

}  // namespace kubus::inquiry
