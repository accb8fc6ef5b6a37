#include "services/history/inquiry/transaction.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <numeric>
#include <string_view>

#include "schemas/lib/base/phrases.h"

namespace kubus::inquiry {
namespace {

constexpr size_t kMaxTransactionOperations = 512;
constexpr size_t kMaxTransactionBytes = size_t{4} << 20;
// For the id, and for the identity that a gateway adds.
constexpr size_t kTransactionEnvelopeBytes = size_t{16} << 10;

enum class Rank : uint8_t {
  kNamespace,
  kDefinition,
  kPrerequisite,
  kOther,
  kDeletion,
  kGuard,  // it covers the changes before it
};

struct RankedResource {
  std::string_view group, resource;
  Rank rank;
};

constexpr RankedResource kRankedResources[] = {
    {"", "namespaces", Rank::kNamespace},
    {"apiextensions.k8s.io", "customresourcedefinitions", Rank::kDefinition},
    {"", "serviceaccounts", Rank::kPrerequisite},
    {"", "limitranges", Rank::kPrerequisite},
    {"", "resourcequotas", Rank::kPrerequisite},
    {"rbac.authorization.k8s.io", "clusterroles", Rank::kPrerequisite},
    {"rbac.authorization.k8s.io", "roles", Rank::kPrerequisite},
    {"scheduling.k8s.io", "priorityclasses", Rank::kPrerequisite},
    {"node.k8s.io", "runtimeclasses", Rank::kPrerequisite},
    {"storage.k8s.io", "storageclasses", Rank::kPrerequisite},
    {"networking.k8s.io", "ingressclasses", Rank::kPrerequisite},
    {"kubus.io", "guards", Rank::kGuard},
};

// Removes the index of the failed operation from the error of an atomic request, and returns it.
std::optional<size_t> take_refused_index(Error* error) {
  constexpr std::string_view kStart = phrase::kOperation, kEnd = phrase::kOperationFailed;
  std::string& text = error->message;
  size_t index = 0, end = text.find(kEnd);
  if (!text.starts_with(kStart) || end == std::string::npos) return std::nullopt;
  auto read = std::from_chars(text.data() + kStart.size(), text.data() + end, index);
  if (read.ptr != text.data() + end) return std::nullopt;
  text.erase(0, end + kEnd.size());
  return index;
}

}  // namespace

int rank_in_transaction(const wire::OperationT& operation) {
  if (operation.verb == wire::Verb::Delete) return static_cast<int>(Rank::kDeletion);
  for (const RankedResource& row : kRankedResources) {
    if (row.group == operation.group && row.resource == operation.resource)
      return static_cast<int>(row.rank);
  }
  return static_cast<int>(Rank::kOther);
}

Status check_request_limits(const wire::RequestT& request) {
  if (request.operations.size() > kMaxTransactionOperations) {
    return Error(Code::kTooLarge,
                 fmt::format("one transaction can write up to {} objects, and these are {}",
                             kMaxTransactionOperations, request.operations.size()));
  }
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::Request::Pack(builder, &request));
  size_t bytes = builder.GetSize() + kTransactionEnvelopeBytes;
  if (bytes <= kMaxTransactionBytes) return {};
  return Error(Code::kTooLarge,
               fmt::format("one transaction can have up to {} KiB, and this one has {} KiB",
                           kMaxTransactionBytes >> 10, (bytes + 1023) >> 10));
}

Result<kit::Answer> send_in_order(Source& source, wire::RequestT request,
                                  std::optional<size_t>* refused) {
  refused->reset();
  if (Status s = check_request_limits(request); !s) return s.error();
  size_t operations = request.operations.size();
  request.atomic = true;
  auto answer = source.call(std::move(request));
  if (answer) return answer;
  // The first operation's own error has no prefix, and neither has one of the entire request.
  size_t index = take_refused_index(&answer.error()).value_or(0);
  Code code = answer.error().code;
  bool of_request =
      code == Code::kTimeout || code == Code::kUnavailable || code == Code::kTooManyRequests;
  if (index < operations && (index > 0 || !of_request)) *refused = index;
  return answer;
}

Result<TransactionAnswer> send_transaction(Source& source, wire::RequestT request,
                                           std::optional<size_t>* refused) {
  auto given = std::exchange(request.operations, {});
  std::vector<size_t> order(given.size()), positions(given.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [&](size_t i) { return rank_in_transaction(*given[i]); });
  for (size_t index : order) {
    positions[index] = request.operations.size();
    request.operations.push_back(std::move(given[index]));
  }
  auto answer = send_in_order(source, std::move(request), refused);
  if (answer) return TransactionAnswer(*std::move(answer), std::move(positions));
  if (*refused) *refused = order[**refused];
  return answer.error();
}

}  // namespace kubus::inquiry
