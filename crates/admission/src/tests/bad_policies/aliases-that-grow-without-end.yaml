apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels: &a {a: x, b: x, c: x, d: x, e: x, f: x, g: x, h: x}
hooks:
  rejoin:
    command:
    - &b [*a,*a,*a,*a,*a,*a,*a,*a]
    - &c [*b,*b,*b,*b,*b,*b,*b,*b]
    - &d [*c,*c,*c,*c,*c,*c,*c,*c]
    - &e [*d,*d,*d,*d,*d,*d,*d,*d]
    - [*e,*e,*e,*e,*e,*e,*e,*e]
