#include "services/history/explanation/record/relevance.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cctype>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/quantity.h"

namespace kubus::explanation {
namespace {

// The changes of a field that can do harm. A value that appears counts as less and as more.
enum class Harm : uint8_t { kAny, kLess, kMore, kZero, kSet };

struct Effect {
  std::string_view resource;  // "pods" includes templates; "*": the workloads' own fields
  std::string_view path;      // without the keys of lists and maps; includes what is in it
  Aspects typical, possible = 0;
  Harm harm = Harm::kAny;
};

constexpr Aspects kOfPods =
    kAdmission | kPlacement | kStorage | kImage | kSetup | kRunning | kProgress;
constexpr Aspects kRoom = kAdmission | kPlacement;

// The first row with the field and the aspect applies.
constexpr Effect kEffects[] = {
    {"pods", "spec.containers.image", kImage | kCrash | kProbe, kMemory | kSetup | kProgress},
    {"pods", "spec.containers.imagePullPolicy", kImage},
    {"pods", "spec.imagePullSecrets", kImage},
    {"pods", "spec.containers.resources.limits", kMemory, kCrash | kProbe | kSetup, Harm::kLess},
    {"pods", "spec.containers.resources", kRoom},
    {"pods", "spec.containers.livenessProbe", kProbe | kCrash, kProgress},
    {"pods", "spec.containers.startupProbe", kProbe | kCrash, kProgress},
    {"pods", "spec.containers.readinessProbe", kProbe, kProgress},
    {"pods", "spec.containers.ports", kRouting, kProbe | kRoom},
    {"pods", "spec.containers.command", kCrash | kProbe | kSetup, kMemory | kProgress},
    {"pods", "spec.containers.args", kCrash | kProbe | kSetup, kMemory | kProgress},
    {"pods", "spec.containers.env", kCrash | kProbe | kSetup, kMemory | kProgress},
    {"pods", "spec.containers.envFrom", kCrash | kProbe | kSetup, kMemory | kProgress},
    {"pods", "spec.containers.securityContext", kAdmission | kSetup | kCrash, kProbe},
    {"pods", "spec.containers", 0, kSetup | kRunning | kProgress},
    {"pods", "spec.volumes", kStorage | kSetup | kCrash, kProbe | kRoom | kProgress},
    {"pods", "spec.securityContext", kAdmission | kSetup | kCrash, kProbe},
    {"pods", "spec.nodeSelector", kPlacement},
    {"pods", "spec.affinity", kPlacement},
    {"pods", "spec.tolerations", kPlacement},
    {"pods", "spec.topologySpreadConstraints", kPlacement},
    {"pods", "spec.serviceAccountName", kAdmission, kRunning | kImage},
    {"pods", "spec.priorityClassName", kAdmission, kPlacement},
    {"pods", "spec.runtimeClassName", kAdmission | kSetup, kPlacement | kRunning},
    {"pods", "spec", 0, kOfPods},
    {"pods", "metadata.labels", kRouting, kPlacement | kCrash | kProbe},
    {"*", "spec.replicas", kRoom, 0, Harm::kMore},
    {"*", "spec.replicas", kRouting, 0, Harm::kZero},
    {"*", "spec.parallelism", kRoom, 0, Harm::kMore},
    {"*", "spec.activeDeadlineSeconds", 0, kCrash, Harm::kLess},
    {"*", "spec", 0, kProgress},
    {"configmaps", "data", kCrash | kProbe | kSetup | kAdmission, kMemory | kProgress},
    {"configmaps", "binaryData", kCrash | kProbe | kSetup, kMemory | kProgress},
    {"secrets", "data", kCrash | kProbe | kSetup | kImage | kCertificate, kMemory | kProgress},
    {"serviceaccounts", "imagePullSecrets", kAdmission, kImage | kSetup},
    {"serviceaccounts", "automountServiceAccountToken", kCrash | kProbe},
    {"persistentvolumeclaims", "spec", kStorage, kPlacement | kSetup | kCrash},
    {"persistentvolumes", "spec", kStorage, kPlacement | kSetup},
    {"storageclasses", "provisioner", kStorage},
    {"priorityclasses", "value", kAdmission},
    {"runtimeclasses", "handler", kAdmission | kSetup},
    {"resourcequotas", "spec.hard", kAdmission, 0, Harm::kLess},
    {"resourcequotas", "spec", 0, kAdmission},
    {"limitranges", "spec.limits.default", kMemory, kRoom | kCrash},
    {"limitranges", "spec.limits.defaultRequest", kPlacement, kAdmission},
    {"limitranges", "spec", kAdmission},
    {"namespaces", "metadata.labels", 0, kAdmission},
    {"networkpolicies", "spec", 0, kCrash | kProbe},
    {"roles", "rules", kCrash | kProbe},
    {"rolebindings", "subjects", kCrash | kProbe},
    {"validatingadmissionpolicies", "spec", kAdmission},
    {"validatingadmissionpolicybindings", "spec", kAdmission},
    {"nodes", "spec.taints", kPlacement, 0, Harm::kSet},
    {"nodes", "spec.unschedulable", kPlacement, 0, Harm::kSet},
    {"nodes", "metadata.labels", kPlacement},
    {"services", "spec.selector", kRouting, kCrash | kProbe},
    {"services", "spec.ports", kRouting, kCrash | kProbe},
    {"ingresses", "spec", kRouting},
    {"ingressclasses", "spec", kRouting},
};

bool runs_pods(const schema::KindInfo& kind) {
  return kind.group == "apps" || kind.group == "batch" ||
         kind.builtin_resource() == "replicationcontrollers";
}

std::string without_keys(std::string_view path) {
  std::string out = field_path::without_brackets(path);
  constexpr std::string_view kInit = "spec.initContainers";
  return out.starts_with(kInit) ? out.replace(0, kInit.size(), "spec.containers") : out;
}

std::optional<Quantity> amount_of(const std::optional<boost::json::value>& value) {
  if (!value) return std::nullopt;
  return Quantity::parse(value->is_string() ? std::string(value->get_string())
                                            : boost::json::serialize(*value));
}

bool can_harm(const inquiry::FieldChange& field, Harm harm) {
  if (harm == Harm::kAny || (!field.before && !field.after)) return true;  // or values are unknown
  auto before = amount_of(field.before), after = amount_of(field.after);
  if (harm == Harm::kZero) return !after || after->is_zero();
  if (!field.after) return false;
  if (harm == Harm::kSet || !before || !after) return true;
  return harm == Harm::kLess ? *after < *before : *after > *before;
}

int weight_in(const Effect& effect, Aspects aspect) {
  if ((effect.typical & aspect) != 0) return kTypical;
  return (effect.possible & aspect) != 0 ? kPossible : 0;
}

}  // namespace

Aspects aspect_of(diagnosis::Reason reason) {
  using enum diagnosis::Reason;
  switch (reason) {
    case kOutOfMemory:
      return kMemory;
    case kCrashing:
    case kPodFailed:
    case kJobFailed:
      return kCrash;
    case kImageUnavailable:
      return kImage;
    case kConfigMissing:
    case kCannotStart:
      return kSetup;
    case kVolumeMissing:
      return kStorage;
    case kUnschedulable:
      return kPlacement;
    case kProbeFailing:
    case kInitWaiting:
      return kProbe;
    case kQuotaExceeded:
    case kPodsRefused:
      return kAdmission;
    case kRolloutStuck:
      return kProgress;
    case kNoBackends:
      return kRouting;
    case kCertificateExpiring:
    case kCertificateExpired:
      return kCertificate;
    default:
      return 0;
  }
}

Aspects aspects_of(references::Use use) {
  switch (use) {
    case references::Use::kEnvironment:
    case references::Use::kFiles:
      return kSetup | kRunning | kProgress;
    case references::Use::kImages:
      return kImage;
    case references::Use::kStorage:
      return kStorage | kPlacement | kSetup | kCrash;
    case references::Use::kAdmission:
      return kAdmission | kSetup | kImage;
    case references::Use::kRouting:
      return kRouting | kCertificate;
    case references::Use::kOperator:
      break;
  }
  return 0;
}

int weight_of(const schema::KindInfo& kind, const inquiry::FieldChange& field, Aspects aspect) {
  std::string_view resource = kind.builtin_resource(), path = field.path;
  if (runs_pods(kind)) {
    bool in_template = !path_in_pod(path).empty();
    resource = in_template ? "pods" : "*";
    if (in_template) path = path_in_pod(path);
  }
  std::string plain = without_keys(path);
  // Rows for a whole struct cover only the fields that have no row of their own.
  size_t nearest = 0;
  for (const Effect& effect : kEffects) {
    if (effect.resource != resource || !field_path::within(plain, effect.path)) continue;
    if (effect.typical == 0 && effect.path.size() < nearest) break;
    nearest = effect.path.size();
    if (int weight = weight_in(effect, aspect); weight != 0)
      return can_harm(field, effect.harm) ? weight : 0;
  }
  return 0;
}

int weight_of(const schema::KindInfo& kind, Aspects aspect) {
  int out = 0;
  for (const Effect& effect : kEffects) {
    if (effect.resource == (runs_pods(kind) ? "pods" : kind.builtin_resource()))
      out = std::max(out, weight_in(effect, aspect));
  }
  return out;
}

bool mentions(std::string_view text, std::string_view word) {
  auto in_name = [&](size_t i) {
    return i < text.size() &&
           (std::isalnum(static_cast<unsigned char>(text[i])) || text[i] == '-' || text[i] == '_');
  };
  if (word.empty()) return false;
  for (size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
    if ((at == 0 || !in_name(at - 1)) && !in_name(at + word.size())) return true;
  }
  return false;
}

}  // namespace kubus::explanation
