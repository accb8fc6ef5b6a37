// The change that `kubus plan` rehearses: the body of POST /history/v1/plan. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::plan {

inline constexpr size_t kMaxQuestionBytes = 3 << 20;
inline constexpr size_t kMaxOperations = 512;  // as in one request to the store
inline constexpr uint64_t kMaxStage = 15;

// One write of the user.
struct Operation {
  enum class Verb : uint8_t { kApply, kCreate, kPatch, kDelete };
  enum class PatchType : uint8_t { kMerge, kStrategic, kJson };
  enum class Propagation : uint8_t { kDefault, kBackground, kForeground, kOrphan };

  Verb verb = Verb::kApply;
  // parse_question() takes what is missing here from `object`.
  std::string api_version, kind, ns, name;
  std::string subresource;
  boost::json::value body;  // "object" of kApply and kCreate, "patch" of kPatch
  PatchType patch_type = PatchType::kMerge;
  std::string field_manager;
  bool force = false;
  Propagation propagation = Propagation::kDefault;
  // The operations of a stage are one transaction, and the cluster rests before the next stage.
  // Stages don't decrease within a question.
  uint64_t stage = 0;

  // The object that the real store's dry run returned, in the stored version: it has what mutating
  // webhooks changed. Null for a deletion, a subresource and an export, and if the objects didn't
  // fit into the store's answer. No user can set it.
  boost::json::value admitted;
};

// A claim, and the nodes that may get it in the order of preference.
struct ClaimMove {
  std::string ns, claim;
  std::vector<std::string> to;
};

// As the options of `kubus drain`.
struct DrainOptions {
  bool ignore_daemonsets = false, force = false, delete_emptydir_data = false;
  std::string pod_selector;
  std::vector<ClaimMove> moves = {};  // before the evictions
};

struct Question {
  // kUndo becomes kOperations before it reaches a rehearsal, because a fork has no history.
  enum class Type : uint8_t { kOperations, kDrain, kLose, kLoseEach, kUndo };

  Type type = Type::kOperations;
  std::vector<Operation> operations;  // kOperations: in the order of their execution
  std::string node;                   // kDrain, kLose
  DrainOptions drain;                 // kDrain
  uint64_t revision = 0;              // kUndo
  bool guard = false;                 // kOperations: with the restarts that a Guard makes
};

// Returns kTooLarge, with the limit, for more operations or bytes of JSON than a question can have.
Status check_limits(size_t operations, size_t bytes);

// Returns kBadRequest with the path of the first field that is unknown, missing or wrong, and
// the errors of check_limits().
Result<Question> parse_question(std::string_view text);
// Leaves out Operation::admitted.
boost::json::object question_json(const Question& question);

}  // namespace kubus::plan
