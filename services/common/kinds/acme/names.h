// The names that kubus-acme shares with the Ingress agents, the store and the diagnosis.
#pragma once

namespace kubus::acme {

// Not "acme": people and their providers can't have an actor's name, and that one is common.
inline constexpr const char* kActor = "acme-client";
// As an annotation with "true", it requests certificates. As a label, it marks the Secrets that
// kubus-acme may write.
inline constexpr const char* kMark = "kubus.io/acme";

// Annotations of an Ingress or Gateway whose certificate fails.
inline constexpr const char* kFailure = "kubus.io/acme-failure";  // "FAULT: message"
inline constexpr const char* kFailedAt = "kubus.io/acme-failed-at";
inline constexpr const char* kExpiresAt = "kubus.io/acme-expires-at";  // only for a renewal

// docs/reference/certificates.md explains them.
namespace fault {
inline constexpr const char *kOff = "Off", *kInvalid = "Invalid", *kNotAllowed = "NotAllowed",
                            *kHostTaken = "HostTaken", *kWeeklyLimit = "WeeklyLimit",
                            *kWrongAddress = "WrongAddress", *kPortClosed = "PortClosed",
                            *kUnreachable = "Unreachable", *kRateLimited = "RateLimited",
                            *kOrderFailed = "OrderFailed", *kCannotOrder = "CannotOrder",
                            *kSecretRefused = "SecretRefused";
}

// The Lease in kube-system from which the Ingress agents answer challenges, and its annotations.
inline constexpr const char* kChallengeLease = "acme-challenges";
inline constexpr const char* kThumbprint = "kubus.io/acme-thumbprint";  // of the account's key
inline constexpr const char* kHosts = "kubus.io/acme-hosts";            // separated by commas
// An annotation of an Ingress agent's own Lease: the revision of kChallengeLease that is in force.
inline constexpr const char* kAnswered = "kubus.io/acme-answered";

inline constexpr const char* kChallengePath = "/.well-known/acme-challenge/";
// The agents answer this token for every host, so a check needs no reload of haproxy.
inline constexpr const char* kCheckToken = "kubus-check";

}  // namespace kubus::acme
