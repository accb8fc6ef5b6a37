// What a machine that has joined reports about its programs, and which releases work together.
#pragma once

#include <string>
#include <string_view>

namespace kubus::token {

// Annotations of a NodeCredential: the version of the machine's programs, and their SHA-256.
inline constexpr const char* kReleaseAnnotation = "kubus.io/release";
inline constexpr const char* kProgramsAnnotation = "kubus.io/programs";
// Set at the join. Without it, only an administrator can change the machine's address.
inline constexpr const char* kMayMoveAnnotation = "kubus.io/may-change-address";
// Annotation of Endpoints default/kubernetes: the further addresses in the API's certificate, with
// commas. No machine can move to them.
inline constexpr const char* kApiNamesAnnotation = "kubus.io/api-names";
// Annotation of Endpoints default/kubernetes: the address of a control plane's first machine, if no
// Node has it. No machine can join with that address.
inline constexpr const char* kFirstMachineAnnotation = "kubus.io/first-machine";
// The namespace whose ConfigMap kube-root-ca.crt every node can read.
inline constexpr const char* kAuthorityNamespace = "kube-public";
// Its annotation during a rotation: the certificate of the new CA, signed by the old one.
inline constexpr const char* kCrossCertificate = "kubus.io/cross-certificate";

// Returns why a node of one version, such as "0.1.2", can't work with a control plane of another;
// "" if it can. Versions that differ only in their last number are the same release.
std::string check_release(std::string_view node, std::string_view control_plane);
// Whether both are versions, and the first is of a later release.
bool is_later_release(std::string_view one, std::string_view other);

}  // namespace kubus::token
