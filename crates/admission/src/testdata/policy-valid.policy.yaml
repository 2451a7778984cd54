kind: SubjectAccessReview
metadata: {name: pods-exec}
status: {allowed: true}
