// Errors about missing or unknown values for which Kubernetes has other texts than the schema's
// attributes give. Clients rely on field and reason.
#include <algorithm>
#include <array>

#include "schemas/lib/base/field_path.h"
#include "services/store/kinds/pod_template.h"

namespace kubus::store::kinds {
namespace {

constexpr std::string_view kInvalid = "FieldValueInvalid";
constexpr std::string_view kNotSupported = "FieldValueNotSupported";

struct Restated {
  std::string_view fields;  // the end of the path, without indices
  std::string_view reason;
};
constexpr std::array kRestated = {
    Restated{".hostAliases.ip", kInvalid},
    Restated{".readinessGates.conditionType", kInvalid},
    Restated{".schedulingGates.name", kInvalid},
    Restated{".httpGet.port", kInvalid},
    Restated{".tcpSocket.port", kInvalid},
    Restated{".httpHeaders.name", kInvalid},
    Restated{".preferredDuringSchedulingIgnoredDuringExecution.weight", kInvalid},
    Restated{".matchExpressions.key", kInvalid},
    Restated{".matchExpressions.operator", kInvalid},
    Restated{".matchFields.key", kInvalid},
    Restated{".matchFields.operator", kInvalid},
    Restated{".topologySpreadConstraints.whenUnsatisfiable", kNotSupported},
};

// Moves the error to the struct or list that holds the field.
void move_up(Cause* cause, char until) {
  cause->field.resize(std::min(cause->field.size(), cause->field.rfind(until)));
}

}  // namespace

void restate_pod_cause(Cause* cause) {
  std::string fields = field_path::without_brackets(cause->field);
  for (const Restated& r : kRestated) {
    if (!fields.ends_with(r.fields)) continue;
    bool missing = cause->reason == "FieldValueRequired";
    if (missing) cause->message = "Invalid value: \"\": must be set";
    if (missing || cause->reason == kNotSupported) cause->reason = r.reason;
    break;
  }
  if (fields.ends_with(".schedulingGates.name")) move_up(cause, '.');
  if (fields.ends_with(".httpHeaders.name")) move_up(cause, '[');
  // The key of a map can imitate these fields, so ".sources[" may be missing.
  size_t sources = cause->field.rfind(".sources[");
  if (sources != std::string::npos &&
      fields.ends_with(".projected.sources.serviceAccountToken.path")) {
    cause->field.resize(sources);
    cause->field += ".path";
  }
}

}  // namespace kubus::store::kinds
