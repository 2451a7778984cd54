# Sourced by demo.sh: decides which cluster the demonstration uses, and says so. In .demo, or the directory DEMO, it writes down what it makes, for demo/down.sh.
#
#   CONTEXT=NAME   a context of your kubeconfig, without a question
#   CONTEXT=none   a new Kubernetes on this machine, whatever your kubeconfig has
#
# Otherwise it asks before it uses the current context. Without a terminal, it never uses that context: a KUBECONFIG in the environment is no consent.
record=${DEMO:-$PWD/.demo} made=$record/made
noted() { grep -qsx "$1=.*" "$made"; }
note() { noted "$1" || printf '%s=%q\n' "$1" "$2" >> "$made"; }
refuse() { trap - ERR; printf '%s\n' "$@" >&2; exit 1; }
# The record is of one cluster: what is on another one has to be taken away first.
only_on() {                                          # cluster
  local before; before=$(unset where; . "$made" 2> /dev/null; echo "${where:-$1}")
  [ "$before" = "$1" ] || refuse "an earlier demonstration is still on $before. Remove it first: make demo-down"
}
begin_record() {                                     # cluster
  mkdir -p "$record"; only_on "$1"
  note where "$1"
}
# What makes a cluster on this machine fail later, with a record of something that is not there.
can_make_cluster() {
  local lacks='' p
  [ "$(id -u)" = 0 ] || lacks=root
  for p in cargo go; do command -v $p > /dev/null || lacks+="${lacks:+, }$p"; done
  [ -z "$lacks" ] || refuse "A new Kubernetes on this machine needs root, cargo and go. Missing here: $lacks. If your own PATH has cargo and go, run" \
    '  sudo env "PATH=$PATH" make demo CONTEXT=none' "To use a cluster that you have instead: make demo CONTEXT=NAME"
}
own_kubeconfig() { . e2e/cluster/env.sh; echo "$KUBECONFIG"; }
# Whether the usual Kubernetes would have to be compiled, while another version has packages (build.sh).
are_packages_sooner() (
  [ -z "${K8S_VERSION:-}${K8S_RELEASES:-}" ] && command -v micromamba > /dev/null || return
  . e2e/cluster/env.sh
  [ ! -d "$BIN" ]
)

# Sets `context` and KUBECONFIG for a cluster of the user's; fails if there is none, or if it is not meant.
users_cluster() {
  local server answer named=${CONTEXT:-}
  [ "${CONTEXT:-}" != none ] && [ "${KUBECONFIG:-}" != "$(own_kubeconfig)" ] || return 1
  if ! command -v kubectl > /dev/null; then
    [ -z "$named" ] || refuse "kubectl is missing, and the demonstration needs it to use your cluster"
    return 1
  fi
  context=${CONTEXT:-$(kubectl config current-context 2> /dev/null || true)}
  server=$(kubectl config view --minify --context "$context" -o jsonpath='{.clusters[0].cluster.server}' 2> /dev/null || true)
  if [ -z "$server" ]; then
    [ -z "$named" ] || refuse "your kubeconfig has no context '$context'. It has:" "$(kubectl config get-contexts -o name)"
    return 1
  fi
  if ! kubectl --context "$context" --request-timeout=10s get --raw /version > /dev/null 2>&1; then
    [ -z "$named" ] || refuse "the cluster of context $context ($server) does not answer. CONTEXT=none makes a new one on this machine"
    echo "The cluster of your current context $context ($server) does not answer, so it is not used."
    return 1
  fi
  if [ -z "$named" ] && [ -t 0 ]; then
    echo "Your current context is $context, $server."
    echo "There, the demonstration would install the guardian, make the namespace demo, and kill a Redis server in it from a privileged pod."
    echo "Other namespaces are not touched, and make demo-down removes everything again."
    read -rp "Use this cluster? [y/N] (N makes a new Kubernetes on this machine) " answer
    [[ $answer == [yY]* ]] || return 1
  elif [ -z "$named" ]; then
    echo "There is no terminal to ask on, so your current context $context is not used. To use it: make demo CONTEXT=$context"
    return 1
  fi
  only_on "the cluster of context $context"          # demo-down still needs the file of another one
  # The first file wins, so the context stays the one that was confirmed, even if the current one changes meanwhile.
  mkdir -p "$record"
  printf 'apiVersion: v1\nkind: Config\ncurrent-context: "%s"\n' "$context" > "$record/context"
  export KUBECONFIG=$record/context:${KUBECONFIG:-$HOME/.kube/config}
}
